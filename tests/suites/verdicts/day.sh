# shellcheck shell=bash disable=SC2154
# Eight sound services go through a day's use and administration, which must cause no doubt.

# small_service NAME NUMBER EACH [LINE...]: runs the Python code EACH for each request, at the port 8000 + NUMBER.
small_service() {
  put "/opt/$1/serve.py" <<END
import http.server, os, socketserver
class Page(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        token = os.urandom(8).hex()
        $3
        self.send_response(200); self.end_headers(); self.wfile.write(b"orders\n")
socketserver.TCPServer.allow_reuse_address = True
socketserver.TCPServer(("", 800$2), Page).serve_forever()
END
  printf '%s\n' '[Service]' User=www-data "ExecStart=/usr/bin/python3 /opt/$1/serve.py" "${@:4}" |
    put "/etc/systemd/system/$1.service"
  day_service "$1" "$2"
}

day_service() {
  both 'systemctl daemon-reload'
  rhapsody resource create-service "$1" "unit=$1" "address=10.77.0.10$2/24" "url=http://127.0.0.1:800$2/" --wait=120
}

# Each node gets a certificate of its own.
renew_certificates() {
  both 'openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 90 -subj /CN=shop \
    -keyout /etc/nginx/shop.key -out /etc/nginx/shop.pem'
}

day_web_servers() {
  renew_certificates
  echo orders | put /srv/site/index.html
  put /etc/nginx/sites-available/default <<'END'
proxy_cache_path /var/lib/nginx/cache keys_zone=pages:1m;
server { listen 8001; root /srv/site; }
server {
    listen 443 ssl; ssl_certificate /etc/nginx/shop.pem; ssl_certificate_key /etc/nginx/shop.key;
    location / { proxy_pass http://127.0.0.1:8001; proxy_cache pages; proxy_cache_valid 1h; }
}
END
  both "printf '%s\n' 'frontend shop' '  bind :8002' '  http-request return content-type text/plain string orders' \
    >>/etc/haproxy/haproxy.cfg"
  day_service nginx 1
  day_service haproxy 2
}

day_applications() {
  both 'install -d -o www-data /opt/cart/var/sessions /opt/counter /srv/forum/{sessions,cache}'
  small_service cart 3 'open("var/sessions/" + token, "w").close()' WorkingDirectory=/opt/cart
  small_service counter 4 'open("/opt/counter/visits.yaml", "w").write(token)'
  printf '%s\n' 'sessions = /srv/forum/sessions' 'cache = /srv/forum/cache' | put /etc/forum.conf
  small_service forum 5 'for line in open(os.environ["SETTINGS"]): open(line.split()[2] + "/" + token, "w").close()' \
    Environment=SETTINGS=/etc/forum.conf
  small_service wiki 6 'for root in "lib", "cache", "log": open(f"/var/{root}/wiki/last", "w").write(token)' \
    {State,Cache,Logs}Directory=wiki
}

is_calm() {
  check
  [ "$verdict" = ready ] || fail "the cluster is $verdict after $1"
  ! grep -v fence-race "$work/check" | grep -E '^(Warning|Unknown)' || fail "the check has a doubt after $1"
  ! on n2 rhapsody status | grep -i -A 3 warning || fail "the status warns after $1"
}

sound_day() {
  local number service
  rhapsody node standby n2
  day_web_servers
  rhapsody node unstandby n2
  rehearse
  is_calm "the first rehearsal"
  [ "$(wc -l <"$work/check")" -le 15 ] || fail "the check of two services has more than 15 lines"

  rhapsody node standby n2
  day_applications
  postgres
  rhapsody resource group add ledger files db
  rhapsody resource enable files db --wait=120
  redis_pair
  ok n1 redis-cli set page orders
  # shellcheck disable=SC2034
  request=(redis-cli -h "$address" get page)
  # One move takes them all, which saves time.
  for service in haproxy cart counter forum wiki ledger; do rhapsody constraint colocation add $service with nginx; done
  rehearse nginx
  is_calm "the rehearsal"

  for number in {1..6}; do ok client curl -fsS "http://10.77.0.10$number:800$number/"; done
  ok client curl -fsSk https://10.77.0.101/
  script n1 'runuser -u postgres -- psql -c "INSERT INTO pages VALUES (1)" -c CHECKPOINT'
  both 'redis-cli bgrewriteaof; logrotate -f /etc/logrotate.d/{nginx,redis-server}
    useradd -m clerk; echo 192.0.2.7 printer >>/etc/hosts'
  is_calm "traffic, logrotate, a new account and a new host"

  renew_certificates
  both 'echo "# reviewed" >>/etc/haproxy/haproxy.cfg; sed -i "1a VERSION = 2" /opt/cart/serve.py'
  check
  [ "$(grep -c 'changed-since-start' "$work/check")" = 3 ] || fail "three untried changes do not take three lines"
  script n1 'systemctl reload nginx haproxy; systemctl daemon-reload'
  rhapsody resource restart cart
  is_calm "the routine changes"

  script n2 'mkdir -p /root/motd/{DEBIAN,usr/share}; cd /root; echo hello >motd/usr/share/greeting
    printf "%s\n" "Package: greeting" "Version: 1" "Architecture: all" "Maintainer: root" "Description: text" >motd/DEBIAN/control
    dpkg-deb --build motd; dpkg --force-unsafe-io --install motd.deb'
  is_calm "a package on the spare"
  grep -q '1 package since' "$work/check" || fail "the package is not counted"
}
