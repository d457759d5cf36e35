# shellcheck shell=sh
# Finds the resources that only Pacemaker can run. The packages refuse before they are unpacked, so they cannot ask our
# program. The list is that of cluster-core/cib/src/needs_pacemaker.rs, and a test in tests/tests/live compares the two.
# It is part of the spec file, so it must have no percent sign, and no line may end in a backslash.

# needing_pacemaker < CIB: prints a line for each resource. It fails unless it has read a whole CIB.
needing_pacemaker() {
  # Each record is one tag, with the text behind it. An element is a number.
  LC_ALL=C awk -v RS='<' -v quote="'" '
    function attribute(element, key,   rest, name) {
      rest = tag[element]
      while (match(rest, next_attribute)) {
        name = value = substr(rest, 1, RLENGTH)
        rest = substr(rest, RLENGTH + 1)
        gsub(/^[ \t\r\n]+|[ \t\r\n]*=.*/, "", name)
        sub(/^[^=]*=[ \t\r\n]*./, "", value)
        if (name == key) return substr(value, 1, length(value) - 1)
      }
      return ""
    }
    function referenced(element,   id) {
      id = attribute(element, "id-ref")
      return id == "" ? element : by_id[kind[element], id]
    }
    function block_has(block, key, pattern,   i, pair, name, text) {
      for (i = 1; i <= child_count[block]; i++) {
        pair = child[block, i]
        if (kind[pair] == "attributes" && block_has(pair, key, pattern)) return 1
        if (kind[pair] != "nvpair") continue
        name = attribute(pair, "name")
        if (name == "") name = attribute(referenced(pair), "name")
        if (name != key) continue
        text = attribute(referenced(pair), "value")
        if (text ~ pattern && tolower(text) != "#default") return 1
      }
      return 0
    }
    function own_has(owner, blocks, key, pattern,   i) {
      for (i = 1; i <= child_count[owner]; i++)
        if (kind[child[owner, i]] == blocks && block_has(referenced(child[owner, i]), key, pattern)) return 1
      return 0
    }
    function has(blocks, key, pattern) {
      return own_has(resource, blocks, key, pattern) || (template && own_has(template, blocks, key, pattern))
    }
    function parameter(key, pattern,   owner) {
      for (owner = parent_of[resource]; owner; owner = parent_of[owner])
        if (own_has(owner, "instance_attributes", key, pattern)) return 1
      return has("instance_attributes", key, pattern)
    }
    function mounted_with(option) { return parameter("options", "(^|,) *" option " *(,|$)") }
    function uses_dlm(class, agent) {
      if (class ~ /^(systemd|service|lsb)$/) return agent ~ /^(dlm|cman|clvm|clvmd|cmirrord)$/
      if (class != "ocf") return 0
      if (agent == "LVM-activate") return parameter("vg_access_mode", "^(lvmlockd|clvmd)$")
      if (agent != "Filesystem") return agent ~ /^(controld|lvmlockd|o2cb|clvm|clvmd|cmirrord)$/
      if (parameter("fstype", "^gfs2$") && !mounted_with("lockproto=lock_nolock")) return 1
      return parameter("fstype", "^ocfs2$") && mounted_with("cluster_stack=pcmk")
    }
    function need(   definition, class, agent) {
      if (kind[resource] == "bundle" && has_primitive[resource]) return "bundles with a primitive"
      if (kind[resource] == "bundle") return has_rkt[resource] ? "nagios, upstart and rkt resources" : ""
      template = attribute(resource, "template") == "" ? "" : by_id["template", attribute(resource, "template")]
      if (has("meta_attributes", "remote-node", ".")) return "remote and guest nodes"
      definition = template ? template : resource
      class = attribute(definition, "class")
      agent = attribute(definition, "type")
      sub(/[.]service$/, "", agent)
      if (class == "ocf" && agent == "remote" && attribute(definition, "provider") == "pacemaker") return "remote and guest nodes"
      if (class == "nagios" || class == "upstart") return "nagios, upstart and rkt resources"
      return uses_dlm(class, agent) ? "DLM and cluster file systems" : ""
    }
    BEGIN {
      quoted = "(\"[^\"]*\"|" quote "[^" quote "]*" quote ")"
      next_attribute = "^[ \t\r\n]+[^ \t\r\n=>]+[ \t\r\n]*=[ \t\r\n]*" quoted
    }
    NR == 1 { next }
    !skip_until && /^!--/ { skip_until = "-->" }
    !skip_until && /^!\[CDATA/ { skip_until = "]]>" }
    skip_until { if (index($0, skip_until)) skip_until = ""; next }
    /^[?!]/ { next }
    {
      name = $0
      is_end = sub(/^\//, "", name)
      sub(/[ \t\r\n\/>].*/, "", name)
      if (is_end) {
        if (name != kind[stack[depth--]] || !index($0, ">")) is_damaged = 1
        next
      }
      kind[NR] = name
      parent = stack[depth]
      if (!depth) root = name
      is_resource[NR] = is_resource[parent] || (name == "resources" && kind[parent] == "configuration")
      is_status[NR] = is_status[parent] || (name == "status" && depth == 1)
      rest = substr($0, length(name) + 1)
      if (!is_status[NR]) {
        tag[NR] = rest
        child[parent, ++child_count[parent]] = NR
        if (name ~ /^(template|nvpair|meta_attributes|instance_attributes)$/) by_id[name, attribute(NR, "id")] = NR
        parent_of[NR] = parent
        if (name == "primitive") has_primitive[parent] = 1
        if (name == "rkt") has_rkt[parent] = 1
        if (is_resource[NR] && (name == "primitive" || name == "bundle")) resources[++count] = NR
      }
      gsub(quoted, "", rest)
      if (rest !~ />/) is_damaged = 1
      if (rest !~ /^[^>]*\/>/) stack[++depth] = NR
    }
    END {
      if (is_damaged || depth || root != "cib") exit 1
      for (n = 1; n <= count; n++) {
        resource = resources[n]
        if ((reason = need()) != "") print "  " attribute(resource, "id") " (" reason ")"
      }
    }'
}

# Prints why this node's Pacemaker must stay, or nothing.
cib_refusal() {
  cib=/var/lib/pacemaker/cib/cib.xml override=/run/rhapsody-replace-pacemaker
  [ -e $cib ] && [ ! -e $override ] || return 0
  # The embedded engine has already taken over.
  if grep -qs Rhapsody $cib.sig && grep -qs "Rhapsody's copy" $cib; then return 0; fi
  if resources=$(needing_pacemaker < $cib); then
    [ -n "$resources" ] || return 0
    echo "These resources in $cib need Pacemaker, and would stay down without it:"
    echo "$resources"
    echo "Install only the package rhapsody, which works with Pacemaker. Or delete those resources first."
  else
    echo "$cib cannot be read, so it may have resources that need Pacemaker. Repair it."
  fi
  echo "To replace Pacemaker anyway, run 'touch $override', and install again."
  echo "See 'When the packages refuse' in migrating.md of the manual."
}
