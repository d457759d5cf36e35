# fish completion of rhapsody: the program itself knows the words.

function __rhapsody_words
    set -l typed (commandline -opc)
    set -l current (commandline -ct)
    set -l found (rhapsody completion words -- $typed[2..-1] "$current" 2>/dev/null)
    string match -v -- @files @files $found
    if not set -q found[1]; or contains -- @files $found
        # For a command that it does not know, fish completes files, also behind `=`.
        complete -C "__rhapsody_files $current"
    end
end

complete -c rhapsody -f -a '(__rhapsody_words)'
