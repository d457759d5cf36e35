/* The name service `site`, which has no entries. It hangs while /run/site-hangs exists, and fails while /run/site-fails does. */
#include <errno.h>
#include <nss.h>
#include <unistd.h>

static enum nss_status answer(void) {
    int before = errno;
    for (int tenths = 0; tenths < 6000 && access("/run/site-hangs", F_OK) == 0; tenths++) usleep(100000);
    int fails = access("/run/site-fails", F_OK) == 0;
    errno = fails ? EAGAIN : before;
    return fails ? NSS_STATUS_TRYAGAIN : NSS_STATUS_NOTFOUND;
}

#define LOOKUP(name) enum nss_status _nss_site_##name() { return answer(); }
LOOKUP(getpwnam_r) LOOKUP(getpwuid_r) LOOKUP(getgrnam_r) LOOKUP(getgrgid_r) LOOKUP(initgroups_dyn)
