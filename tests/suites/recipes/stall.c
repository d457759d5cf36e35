/* A preloaded library. While /run/state-stalls exists, no sync of a file in an engine's state directory returns. */
#define _GNU_SOURCE
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

static int is_state(int fd) {
    char name[32], target[64] = {0};
    snprintf(name, sizeof name, "/proc/self/fd/%d", fd);
    return readlink(name, target, sizeof target - 1) > 0 &&
           (strstr(target, "/var/lib/rhapsody") || strstr(target, "/var/lib/pacemaker"));
}

static int after_stall(long call, int fd) {
    while (access("/run/state-stalls", F_OK) == 0 && is_state(fd)) usleep(200000);
    return syscall(call, fd);
}

int fsync(int fd) { return after_stall(SYS_fsync, fd); }
int fdatasync(int fd) { return after_stall(SYS_fdatasync, fd); }
