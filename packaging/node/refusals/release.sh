# shellcheck shell=sh
# Finds members that the new core would not work with. It is part of the spec file, so it must have no percent sign.

# Prints why the packages must not be upgraded now, if so. The new programs are not there yet, so the installed one asks
# the running core. If that fails, `rhapsody-core check-formats` still keeps the daemons from being replaced.
release_refusal() (
  [ -S "${RHAPSODY_ROOT:-}/run/rhapsody/core.sock" ] || exit 0
  program=$(PATH=$PATH:/usr/local/bin command -v rhapsody) && links=$(mktemp -d) || exit 0
  trap 'rm -rf "$links"' EXIT
  # Under this name, the program needs no pcsd.
  ln -s "$program" "$links/cibadmin"
  unset CIB_file CIB_shadow RHAPSODY_HOST
  timeout 20 "$links/cibadmin" --query 2> /dev/null | tr '<' '\n' | sed -n '
    /^node_state /h
    /^nvpair .*name="#program"/ {
      G
      /crmd="online"/s/.*value="\(0\.[0-8]\.[0-9]*\).*uname="\([^"]*\)".*/\2 has version \1, which is too old for this package./p
    }' | sed -n '1s/$/ Upgrade all nodes to 0.9.0 first, or stop the cluster./p'
)
