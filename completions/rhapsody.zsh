#compdef rhapsody
# zsh completion of rhapsody: the program itself knows the words.

_rhapsody() {
    local -a found names
    local line
    # pcs ignores the variable, so its completion does too.
    [[ ${words[1]:t} != pcs ]] || local -x RHAPSODY_HOST=
    for line in ${(f)"$(rhapsody completion words -- ${(@)words[2,CURRENT-1]} "${words[CURRENT]}" 2>/dev/null)"}; do
        if [[ $line == @files ]]; then
            _files
            continue
        fi
        if [[ ${line%%$'\t'*} == *= ]]; then
            names+=("${${line%%$'\t'*}//:/\\:}:${line#*$'\t'}")
        else
            found+=("${${line%%$'\t'*}//:/\\:}:${line#*$'\t'}")
        fi
    done
    # The value follows `name=` without a space.
    (( $#names )) && _describe parameter names -S ''
    (( $#found )) && _describe rhapsody found
}

if [[ $funcstack[1] == _rhapsody ]]; then
    _rhapsody "$@"
else
    compdef _rhapsody rhapsody
fi
