#compdef rhapsody
# zsh completion of rhapsody: the program itself knows the words.

_rhapsody() {
    local -a found names
    local line word assigned files result=1
    # `words` lacks the assignments before the command.
    for word in ${(z)LBUFFER}; do
        case $word in
            RHAPSODY_HOST=*) assigned=$word ;;
            ';' | '|' | '||' | '&' | '&&') assigned= ;;
        esac
    done
    [[ -z $assigned ]] || local -x RHAPSODY_HOST=${(Q)assigned#*=}
    # pcs ignores the variable, so its completion does too.
    [[ ${words[1]:t} != pcs ]] || local -x RHAPSODY_HOST=
    for line in ${(f)"$(rhapsody completion words -- ${(@)words[2,CURRENT-1]} "${words[CURRENT]}" 2>/dev/null)"}; do
        [[ ${words[1]:t} == pcs && $line == --(json|context)* ]] && continue
        if [[ $line == @files ]]; then
            files=1
            continue
        fi
        if [[ ${line%%$'\t'*} == *= ]]; then
            names+=("${${line%%$'\t'*}//:/\\:}:${line#*$'\t'}")
        else
            found+=("${${line%%$'\t'*}//:/\\:}:${line#*$'\t'}")
        fi
    done
    # The value follows `name=` without a space.
    (( $#names )) && _describe parameter names -S '' && result=0
    (( $#found )) && _describe rhapsody found && result=0
    if (( files || $#names + $#found == 0 )); then
        compset -P 1 '*='
        _files && result=0
    fi
    return result
}

if [[ $funcstack[1] == _rhapsody ]]; then
    _rhapsody "$@"
else
    compdef _rhapsody rhapsody
fi
