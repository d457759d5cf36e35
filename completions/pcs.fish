# fish completion of pcs, which ignores RHAPSODY_HOST. `complete --wraps` would hide which name was typed.

source (dirname (status filename))/rhapsody.fish
complete -c pcs -f -a '(RHAPSODY_HOST= __rhapsody_words | string match -rv -- "^--(json|context)")'
