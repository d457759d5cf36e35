# bash completion of rhapsody: the program itself knows the words.
# shellcheck shell=bash

_rhapsody() {
    local words=() rest=${COMP_LINE-} word current typed i length redirection='^[0-9&]*[<>]+(.*)'
    # pcs ignores the variable, so its completion does too.
    [[ ${COMP_WORDS[0]##*/} != pcs ]] || local -x RHAPSODY_HOST=
    # Without candidates, bash completes files and variables itself.
    compopt -o default -o bashdefault 2>/dev/null || true
    COMPREPLY=()
    # bash splits at '=' and ':'; join what stood together on the line.
    for ((i = 0; i <= COMP_CWORD; i++)); do
        word=${COMP_WORDS[i]}
        if ((i > 0)) && [[ -n $word && $rest == "$word"* ]]; then
            words[-1]+=$word
        else
            words+=("$word")
        fi
        rest=${rest#*"$word"}
    done
    current=${words[-1]}
    # The target of a redirection is a file, and no argument.
    for ((i = ${#words[@]} - 1; i > 0; i--)); do
        [[ ${words[i]} =~ $redirection ]] || continue
        length=2
        [[ -z ${BASH_REMATCH[1]} ]] || length=1
        ((i + length < ${#words[@]})) || return 0
        words=("${words[@]:0:i}" "${words[@]:i+length}")
    done
    # bash replaces only what follows the last of them.
    typed=${current%"${current##*[=:]}"}
    # With its option `hostcomplete` it also splits at '@', which it replaces too.
    [[ ${COMP_WORDBREAKS-} != *@* || ${current#"$typed"} != *@* ]] || typed=${current%@*}
    # Candidates come from the CIB. They are quoted and never expanded, which `compgen -W` would do.
    while IFS=$'\t' read -r word _; do
        if [[ ${COMP_WORDS[0]##*/} == pcs && $word =~ ^--(json|context)$ ]]; then
            continue
        elif [[ $word == @files ]]; then
            mapfile -t -O "${#COMPREPLY[@]}" COMPREPLY < <(compgen -f -- "${current#"$typed"}")
            compopt -o filenames 2>/dev/null
        elif [[ $word == "$typed"?* ]]; then
            printf -v word %q "${word#"$typed"}"
            # A comma is special only within braces, which stay quoted.
            COMPREPLY+=("${word//\\,/,}")
        fi
    done < <(rhapsody completion words -- "${words[@]:1}" 2>/dev/null)
    if [[ ${#COMPREPLY[@]} == 1 && ${COMPREPLY[0]} == *= ]]; then
        compopt -o nospace 2>/dev/null
    fi
    return 0
}
complete -F _rhapsody rhapsody
