# shellcheck shell=bash disable=SC2154,SC2034
# Clusters whose service works on n1, and is lost with n1. Each sets `repair` to a script that brings it back on n2.
# The comments name public reports. One marked "related" has the cause without a failover, or a similar cause.

# https://github.com/Seagate/cortx-hare/pull/719
faulty_environment_file() {
  echo SHOP_CURRENCY=EUR | put /etc/default/shop
  application 'import os; currency = os.environ["SHOP_CURRENCY"]' pass EnvironmentFile=/etc/default/shop
  start shop
  ok n2 rm /etc/default/shop
  repair='echo SHOP_CURRENCY=EUR >/etc/default/shop'
}

# Related: https://github.com/2ndQuadrant/pglogical/issues/284
faulty_preloaded_library() {
  local library=/usr/lib/postgresql/15/lib/pg_stat_statements.so
  postgres "shared_preload_libraries = 'pg_stat_statements'"
  start files db
  ok n2 mv $library /root/library
  repair="mv /root/library $library"
}

# Related: https://github.com/Seagate/cortx-hare/issues/1038
faulty_database_before_mount() {
  postgres
  start files db
  rhapsody resource group add site files --after db
  repair='rhapsody resource group add site files --before db'
}

# Related: https://github.com/NethServer/nethsecurity/issues/1655
faulty_old_password() {
  outside redis-server --dir "$work" --save '' --requirepass spring
  await on client redis-cli ping
  echo spring | put /etc/shop/password
  application "import os, redis
redis.Redis('$(client_address)', password=open(os.environ['PASSWORD_FILE']).read().strip()).ping()" pass \
    Environment=PASSWORD_FILE=/etc/shop/password
  start shop
  script n2 'echo winter >/etc/shop/password'
  repair='echo spring >/etc/shop/password'
}

# Related: https://github.com/ClusterLabs/PAF/issues/11
faulty_key_group() {
  postgres_with_tls
  start files db
  ok n2 gpasswd -d postgres ssl-cert
  repair='gpasswd -a postgres ssl-cert'
}

# Related: https://github.com/ClusterHQ/flocker/issues/350
faulty_container_image() {
  container
  start shop
  ok n2 podman rmi localhost/shop
  repair='podman import -q /run/rhapsody-lab/image.tar localhost/shop'
}

# The module is where pip installs it. Related: https://github.com/opendatahub-io/agent-eval-harness/issues/46
faulty_python_module() {
  local module
  module=$(on n1 /usr/bin/python3 -c 'import site; print(site.getsitepackages()[0])')/prices.py
  echo 'TAX = 19' | put "$module"
  application 'import prices' pass
  start shop
  ok n2 rm "$module"
  repair="echo 'TAX = 19' >$module"
}

faulty_jar() {
  java_server /usr/bin/java
  start shop
  ok n2 rm /opt/shop/lib/commons-lang3.jar
  repair='cp /usr/share/java/commons-lang3.jar /opt/shop/lib'
}

# Related: https://github.com/ClusterLabs/PAF/issues/25
faulty_typo_on_spare() {
  mariadb
  start files db
  script n2 'echo max_conections=200 >>/etc/mysql/mariadb.conf.d/90-shop.cnf'
  repair='sed -i s/conections/connections/ /etc/mysql/mariadb.conf.d/90-shop.cnf'
}

# Related: https://github.com/systemd/systemd/issues/2315
faulty_masked_unit() {
  application 'import redis' 'redis.Redis().incr("visits")' '[Unit]' {Requires,After}=redis-server.service
  start shop
  ok n2 systemctl mask redis-server
  repair='systemctl unmask redis-server'
}

# A copy of a program does not keep its capabilities. Related: https://github.com/freenet/web/issues/115
faulty_capability() {
  repair='setcap cap_net_bind_service=ep /usr/local/bin/httpd'
  echo orders | put /srv/site/index.html
  both "cp /bin/busybox /usr/local/bin/httpd; $repair"
  unit User=www-data 'ExecStart=/usr/local/bin/httpd -f -p 80 -h /srv/site'
  fetches "http://$address/"
  start shop
  ok n2 install /bin/busybox /usr/local/bin/httpd
}

# Related: https://github.com/zalando/postgres-operator/issues/1220
faulty_locale() {
  repair='localedef -i de_CH -f UTF-8 de_CH.UTF-8'
  ok n1 sh -c "$repair"
  initdb=--locale=de_CH.UTF-8 postgres
  start files db
}

# Related: https://wal.sh/research/latent-configuration-patterns
faulty_typo_on_all_nodes() {
  nginx
  start web
  both 'sed -i s/root/rot/ /etc/nginx/sites-available/default'
  repair='sed -i s/rot/root/ /etc/nginx/sites-available/default'
}

# https://github.com/haproxy/haproxy/issues/3338 and https://github.com/opnsense/core/issues/9336
faulty_expired_certificate() {
  local key=(-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes) days
  ok client openssl req -x509 "${key[@]}" -subj /CN=authority -keyout "$work/ca.key" -out "$work/ca.pem"
  ok client openssl req "${key[@]}" -subj /CN=shop -addext "subjectAltName=IP:$address" -keyout "$work/key" -out "$work/csr"
  for days in 90 -1; do
    ok client openssl x509 -req -in "$work/csr" -CA "$work/ca.pem" -CAkey "$work/ca.key" -copy_extensions copy \
      -days $days -out "$work/certificate$days"
  done
  cat "$work/certificate90" "$work/key" | put /etc/haproxy/shop.pem
  haproxy ':443 ssl crt /etc/haproxy/shop.pem'
  fetches --cacert "$work/ca.pem" "https://$address/"
  start proxy
  ok n2 cp /etc/haproxy/shop.pem /root
  cat "$work/certificate-1" "$work/key" | ok n2 cp /dev/stdin /etc/haproxy/shop.pem
  repair='cp /root/shop.pem /etc/haproxy; systemctl reload haproxy'
}

# https://github.com/haproxy/haproxy/issues/3338
faulty_part_of_site() {
  nginx
  echo orders | put /srv/site/shop/orders.html
  fetches "http://$address/shop/orders.html"
  start web
  ok n2 mv /srv/site/shop /root
  repair='mv /root/shop /srv/site'
}

# The client's node is also the router to the client's network. https://github.com/opnsense/core/issues/3128
faulty_default_route() {
  repair="ip route replace default via $(client_address)"
  ok client ip address add 10.88.9.1/32 dev lo
  both "$repair"
  nginx
  fetches --interface 10.88.9.1 "http://$address/"
  start web
  ok n2 ip route del default
}

# Related: https://github.com/hapostgres/pg_auto_failover/issues/844
faulty_local_tablespace() {
  postgres
  start files db
  script n1 "install -d -o postgres -m 700 /srv/fast
    runuser -u postgres -- psql -c \"CREATE TABLESPACE fast LOCATION '/srv/fast'\" \
      -c 'ALTER TABLE pages SET TABLESPACE fast' -c CHECKPOINT
    tar -cf /run/rhapsody-lab/backup.tar srv/fast"
  repair='tar -xf /run/rhapsody-lab/backup.tar'
}

# The survivor is promoted, and each commit waits for a standby.
# Related: https://github.com/hapostgres/pg_auto_failover/issues/445
faulty_synchronous_pair() {
  paf_pair
  echo "synchronous_standby_names = 'ANY 1 (n1, n2)'" | put /etc/postgresql/15/shop/conf.d/synchronous.conf
  start_paf
  repair='rm /etc/postgresql/15/shop/conf.d/synchronous.conf; runuser -u postgres -- psql -p 5440 -c "SELECT pg_reload_conf()"'
}

# The client misses what it has written since. https://github.com/ClusterLabs/resource-agents/issues/1404
faulty_replica_without_link() {
  redis_pair
  script n2 'redis-cli config set masterauth winter; redis-cli client kill type master'
  await redis_link_is down
  repair="redis-cli -h $address set page orders"
  script n1 "$repair"
  request=(redis-cli -h "$address" get page)
  # The agent monitors the replica twice.
  sleep 15
}

# https://github.com/chef/chef-server/issues/132
faulty_other_uid() {
  postgres
  start files db
  repair="usermod -u $(on n2 id -u postgres) postgres; chown postgres /run/postgresql"
  script n2 'usermod -u 987 postgres; chown postgres /run/postgresql'
}

# Redis does not replicate its accounts. https://github.com/redis/redis/issues/9554
faulty_redis_account() {
  both 'install -o redis -g redis -m 640 /dev/null /etc/redis/users.acl'
  redis_pair 'aclfile /etc/redis/users.acl'
  repair="redis-cli acl setuser shop on '>spring' '~*' +@all; redis-cli acl save"
  script n1 "$repair; redis-cli set page orders"
  # redis-cli would go on as the default user after a refused login.
  request=(/usr/bin/python3 -c "import redis; print(redis.Redis('$address', username='shop', password='spring').get('page').decode())")
}

# Only the primary's pg_hba.conf admits the application. https://github.com/CrunchyData/postgres-operator/issues/1637
faulty_pg_hba() {
  local file=/etc/postgresql/15/shop/pg_hba.conf
  paf_pair
  ok n2 sed -i '/^host all postgres/d' $file
  start_paf
  repair="echo 'host all postgres 10.77.0.0/24 trust' >>$file; runuser -u postgres -- psql -p 5440 -c 'SELECT pg_reload_conf()'"
}

# The directory was made by hand, and a reboot has emptied the spare's /run. https://github.com/ClusterLabs/PAF/issues/17
# and https://github.com/ClusterLabs/resource-agents/issues/351
faulty_run_directory() {
  repair='install -d -o www-data /run/shop'
  both "$repair"
  application '' pass 'Environment=GUNICORN_CMD_ARGS=--pid=/run/shop/shop.pid'
  start shop
  ok n2 rmdir /run/shop
}

# Each node has the host key of its own installation. https://serverfault.com/questions/1111985 and
# http://www.extrapepperoni.com/post/2011/07/OpenSSH-is-smart-about-cluster-hostkeys
faulty_host_key() {
  ok client ssh-keygen -q -t ed25519 -N '' -f "$work/identity"
  put /home/partner/.ssh/authorized_keys <"$work/identity.pub"
  both 'systemctl disable ssh; useradd -p "*" partner
    rm -f /etc/ssh/ssh_host_*; ssh-keygen -q -t ed25519 -N "" -f /etc/ssh/ssh_host_ed25519_key'
  ok n1 cp -p /etc/ssh/ssh_host_ed25519_key{,.pub} /run/rhapsody-lab
  create ssh systemd:ssh
  request=(ssh -nF none -i "$work/identity" -o BatchMode=yes -o StrictHostKeyChecking=accept-new
    -o UserKnownHostsFile="$work/known_hosts" "partner@$address" echo orders)
  start ssh
  repair='cp -p /run/rhapsody-lab/ssh_host_* /etc/ssh; systemctl reload ssh'
}

# A rule on the spare drops what is sent to the service's address. https://github.com/truenas/middleware/pull/11690
faulty_firewall() {
  nginx
  start web
  ok n2 nft "add table inet standby; add chain inet standby input { type filter hook input priority 0; };
    add rule inet standby input ip daddr $address drop"
  repair='nft delete table inet standby'
}

# The spare cannot resolve the backend's name. Related: https://github.com/community-scripts/ProxmoxVE/issues/9491
faulty_backend_name() {
  mkdir "$work/site"
  echo orders >"$work/site/index.html"
  outside busybox httpd -f -p 8000 -h "$work/site"
  repair="echo $(client_address) backend.test >>/etc/hosts"
  both "sed -i 's/^hosts:.*/hosts: files/' /etc/nsswitch.conf; $repair"
  nginx 'location / { proxy_pass http://backend.test:8000; }'
  start web
  ok n2 sed -i /backend.test/d /etc/hosts
}

# A database outside the cluster admits the application only from n1's address.
# Related: https://github.com/frappe/frappe_docker/issues/1501
faulty_grant_for_one_node() {
  local server=(--no-defaults --user=mysql --datadir="$work/mysql" "${small_mariadb[@]}") host
  host=$(client_address)
  ok client mariadb-install-db "${server[@]}" --skip-test-db
  outside mariadbd "${server[@]}" --socket="$work/mysql/socket"
  await on client mariadb -S "$work/mysql/socket" -e 'CREATE USER shop@10.77.0.11, admin; GRANT CREATE USER ON *.* TO admin'
  application 'import pymysql' "pymysql.connect(host='$host', user='shop').close()"
  start shop
  repair="mariadb -h $host -u admin -e 'CREATE USER shop@10.77.0.12'"
}

# PgBouncer runs on both nodes, but listens on the address only where that was present at its start.
# https://github.com/autobase-tech/autobase/issues/219
faulty_not_listening() {
  install -d -o postgres "$work/pg"
  ok client runuser -u postgres -- "$pg/initdb" -N -A trust --wal-segsize=1 "$work/pg"
  echo 'host all all 10.77.0.0/24 trust' >>"$work/pg/pg_hba.conf"
  outside setpriv --reuid postgres --regid postgres --init-groups "$pg/postgres" -D "$work/pg" -h "$(client_address)" -k '' \
    -c shared_memory_type=mmap -c dynamic_shared_memory_type=mmap
  printf '%s\n' '[databases]' "postgres = host=$(client_address) user=postgres" '[pgbouncer]' 'auth_type = any' \
    "listen_addr = 127.0.0.1, $address" 'listen_port = 5432' | put /etc/pgbouncer/pgbouncer.ini
  queries "SELECT 'orders'"
  create_address
  rhapsody constraint location address prefers n1=50
  rhapsody resource enable address --wait=120
  rhapsody resource create pool systemd:pgbouncer clone --wait=120
  rhapsody constraint colocation add address with pool-clone
  age_instances
  repair='systemctl restart pgbouncer'
}

# PHP is no resource, and was started only on n1. Related: https://github.com/humanmade/Salty-WordPress/issues/71
faulty_local_helper() {
  repair='systemctl start php8.2-fpm'
  script n1 "$repair"
  echo '<?php echo "orders";' | put /srv/site/index.php
  nginx 'index index.php; location ~ \.php$ { include snippets/fastcgi-php.conf; fastcgi_pass unix:/run/php/php8.2-fpm.sock; }'
  start web
}
