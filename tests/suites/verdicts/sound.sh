# shellcheck shell=bash disable=SC2154
# Clusters whose spare can serve, although most of them differ from the active node.

# patch_on_spare PACKAGE LIBRARY: imitates an update, with a higher version in dpkg's database and other bytes in the file.
patch_on_spare() {
  script n2 "sed -i '/^Package: $1\$/,/^\$/s/^Version: .*/&+patch1/' /var/lib/dpkg/status
    file=\$(realpath /usr/lib/*/$2); cp -p \$file /root/library; echo >>/root/library; mv /root/library \$file"
}

sound_rotated_logs() {
  nginx
  start web
  script n1 'cd /var/log/nginx; gzip <access.log >access.log.2.gz; mv access.log access.log.1; nginx -s reopen
    cd /etc/nginx; cp nginx.conf nginx.conf.dpkg-old; cp sites-available/default sites-available/default.bak
    cp /srv/site/index.html /srv/site/index.html~'
}

# Python and systemd create these only where the service has run.
sound_gunicorn() {
  both 'install -d -o www-data /opt/shop'
  application '' 'open("/var/lib/shop/visits", "a").write(".")' {State,Runtime,Cache,Logs}Directory=shop
  start shop
  ok n1 test -d /opt/shop/__pycache__
}

sound_java() {
  java_server /usr/bin/java
  start shop
}

sound_own_certificates() {
  postgres_with_tls
  start files db
}

sound_apache() {
  apache
  start files web
}

sound_apache_patched() {
  sound_apache
  patch_on_spare libaprutil1 libaprutil-1.so.0
}

sound_mariadb_patched() {
  mariadb
  start files db
  patch_on_spare liburing2 liburing.so.2
}

sound_haproxy_chroot() {
  haproxy :80
  start proxy
}

# Each node was deployed at another time.
sound_release_link() {
  application '' pass WorkingDirectory=/srv/shop/current
  script n1 'mkdir -p /srv/shop; cd /srv/shop; mv /opt/shop 20240301101502; ln -s 20240301101502 current'
  script n2 'mkdir -p /srv/shop; cd /srv/shop; mv /opt/shop 20240301101547; ln -s 20240301101547 current'
  start shop
}

sound_podman() {
  container
  start shop
}

sound_podman_uid() {
  ok n1 useradd -u 4321 auditor
  sound_podman
}

# The newer release is imitated by another name.
sound_newer_jdk() {
  # shellcheck disable=SC2016
  both 'cp -a "$(dirname "$(realpath /usr/bin/java)")/.." /opt/jdk-17.0.1; ln -s jdk-17.0.1 /opt/jdk'
  java_server /opt/jdk/bin/java
  start shop
  script n2 'mv /opt/jdk-17.0.1 /opt/jdk-17.0.2; ln -sfn jdk-17.0.2 /opt/jdk'
}

sound_generated_settings() {
  application 'open("/etc/shop.conf").read()' pass "ExecStartPre=+/bin/sh -c 'date >/etc/shop.conf'"
  start shop
}

sound_tested() {
  nginx
  start web
  rehearse site
  follow_advice
  grep -q '^Ready .* worked when they were last tried' "$work/check" || fail "something is left untested"
  rhapsody resource move site n1
}
