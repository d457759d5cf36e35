# bash completion of crm: crm itself knows what may come next.

_crm() {
    local line=${COMP_LINE:0:COMP_POINT} words word begun i
    read -ra words <<<"$line"
    [[ $line == *[[:space:]] ]] && words+=("")
    word=${words[-1]}
    # For bash what stands behind : or = is a word of its own.
    begun=${word%"${word##*[:=]}"}
    mapfile -t COMPREPLY < <("${words[0]}" --complete "${words[@]:1}" 2>/dev/null)
    # Names come from a CIB and bash inserts them as they are, so they are quoted here.
    for i in "${!COMPREPLY[@]}"; do
        printf -v 'COMPREPLY[i]' %q "${COMPREPLY[i]#"$begun"}"
    done
    [[ ${#COMPREPLY[@]} == 1 && ${COMPREPLY[0]} == *= ]] && compopt -o nospace
}
complete -F _crm crm
