# shellcheck shell=sh
# Lets rustc's allocator ask for huge pages, which shortens a build where the kernel gives them only on request.
# Source this only for a build, because programs such as Redis read the variable too.
export MALLOC_CONF=thp:always,metadata_thp:always
