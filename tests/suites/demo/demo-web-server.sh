# shellcheck shell=bash disable=SC2034,SC2154 # tests/suites/demo/demo shares its variables with this file
# The demo's service in a lab of plain processes: a web server. Commands start in their node's own directory.
service=web
target=$network.100:8080
description="A web server"
damage="without the server's page"
remedy="n2 gets its page back, and a rehearsal shows that the server runs there"

create_service() {
  for node in n1 n2; do shell $node "echo 'Served by $node' > srv/index.html"; done
  typed rhapsody resource create $service ocf:lab:WebServer "listen=$target" page=srv/index.html --disabled
}

break_spare() { show n2 mv srv/index.html srv/index.html.old; }

fix_spare() {
  show n2 mv srv/index.html.old srv/index.html
  # Only a real run proves a spare for a service with a process.
  typed rhapsody cluster rehearse --yes --watch 1s 2> /dev/null
}
