//! Password checks by PAM. libpam is loaded at run time, so it is optional for both building and running.
//!
//! This is the only caller of libpam. It is unsafe because it uses six C functions and one callback.
#![allow(unsafe_code)]

use crate::local::site::kept;
use libloading::Library;
use rhapsody_host::Paths;
use sha2::{Digest, Sha256};
use std::ffi::{CStr, CString, c_char, c_int, c_void};
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::path::Path;
use std::sync::LazyLock;

const OUR_FILE: &str = include_str!("../../../packaging/node/pam.d/rhapsody");
/// The SHA-256 of `/etc/pam.d/pcsd` in the packages of Debian's family, and of Red Hat's.
const FILES_OF_PCS: [&str; 2] = [
    "9d669598af7fcacdae0642b2b1cbc5c702979df9bb581f9397e8d8d8388650a9",
    "c4c4a5cbed390e2a6775111803a7434805cfd43bbfd308b1f3f78eb80f0f9189",
];

// The constants and C structures of Linux-PAM, from <security/_pam_types.h>.
const PAM_SUCCESS: c_int = 0;
const PAM_CONV_ERR: c_int = 19;
const PAM_FAIL_DELAY: c_int = 10;
const PAM_PROMPT_ECHO_OFF: c_int = 1;
const PAM_PROMPT_ECHO_ON: c_int = 2;
const PAM_SILENT: c_int = 0x8000;
const PAM_DISALLOW_NULL_AUTHTOK: c_int = 0x1;
/// libpam itself refuses more than this in one conversation.
const MESSAGES_MAX: c_int = 32;

#[repr(C)]
struct Message {
    style: c_int,
    text: *const c_char,
}

#[repr(C)]
struct Response {
    text: *mut c_char,
    retcode: c_int,
}

type Converse = extern "C" fn(c_int, *mut *const Message, *mut *mut Response, *mut c_void) -> c_int;

#[repr(C)]
struct Conversation {
    converse: Converse,
    data: *mut c_void,
}

type StartInDirectory = unsafe extern "C" fn(
    *const c_char,
    *const c_char,
    *const Conversation,
    *const c_char,
    *mut *mut c_void,
) -> c_int;

/// The functions of libpam.
struct Pam {
    start: unsafe extern "C" fn(*const c_char, *const c_char, *const Conversation, *mut *mut c_void) -> c_int,
    /// Linux-PAM has it from 1.4 on.
    start_confdir: Option<StartInDirectory>,
    authenticate: unsafe extern "C" fn(*mut c_void, c_int) -> c_int,
    acct_mgmt: unsafe extern "C" fn(*mut c_void, c_int) -> c_int,
    set_item: unsafe extern "C" fn(*mut c_void, c_int, *const c_void) -> c_int,
    end: unsafe extern "C" fn(*mut c_void, c_int) -> c_int,
}

static PAM: LazyLock<Option<Pam>> = LazyLock::new(|| {
    // SAFETY: libpam's initialisers have no preconditions; the types are those of its manual pages.
    // The library is never closed, so the functions stay valid.
    unsafe {
        let library = Box::leak(Box::new(Library::new("libpam.so.0").ok()?));
        Some(Pam {
            start: *library.get(b"pam_start\0").ok()?,
            start_confdir: library.get(b"pam_start_confdir\0").ok().map(|function| *function),
            authenticate: *library.get(b"pam_authenticate\0").ok()?,
            acct_mgmt: *library.get(b"pam_acct_mgmt\0").ok()?,
            set_item: *library.get(b"pam_set_item\0").ok()?,
            end: *library.get(b"pam_end\0").ok()?,
        })
    }
});

/// Whether libpam could be loaded.
pub fn available() -> bool {
    PAM.is_some()
}

/// Whether libpam can read rules from another directory than its own.
pub fn reads_copies() -> bool {
    PAM.as_ref().is_some_and(|pam| pam.start_confdir.is_some())
}

/// Checks the password and account of `user`. Blocks.
pub fn check(paths: &Paths, user: &str, password: &str) -> bool {
    // Rules that have judged a login outlive their file. The duty `check-files` reports an error.
    let _ = kept::renew(paths, kept::PAM_FILE);
    // The file is read first, so that a purge in between finds the copy.
    let (of_pcs, copy) = (std::fs::read(paths.at(kept::PAM_FILE)), kept::in_use(paths, kept::PAM_FILE));
    let of_pcs = copy.as_ref().map_or(of_pcs, std::fs::read);
    services(std::fs::read(paths.pam_service()), of_pcs).iter().all(|service| {
        if copy.is_none() || *service != c"pcsd" {
            return check_with_service(service, None, user, password);
        }
        kept::pam_directory(paths)
            .inspect_err(|error| tracing::error!("cannot use the copy of {}: {error}", kept::PAM_FILE))
            .is_ok_and(|directory| check_with_service(service, Some(&directory), user, password))
    })
}

/// Chooses the PAM services that must accept a login, by their files. An unchanged one gives way to the other, because a
/// one-time password can be checked only once. A file that cannot be read counts as changed.
fn services(ours: io::Result<Vec<u8>>, of_pcs: io::Result<Vec<u8>>) -> &'static [&'static CStr] {
    match of_pcs {
        Err(error) if error.kind() == io::ErrorKind::NotFound => &[c"rhapsody"],
        _ if ours.is_ok_and(|ours| installed_files().any(|text| text.as_bytes() == ours)) => &[c"pcsd"],
        Ok(rules) if is_file_of_pcs(&rules) => &[c"rhapsody"],
        _ => &[c"rhapsody", c"pcsd"],
    }
}

/// Whether `/etc/pam.d/pcsd` is the distribution's own.
pub fn is_file_of_pcs(rules: &[u8]) -> bool {
    FILES_OF_PCS.contains(&hex::encode(Sha256::digest(rules)).as_str())
}

/// Our service file, as `packaging/node/adapt` writes it for each distribution.
fn installed_files() -> impl Iterator<Item = String> {
    let rows =
        include_str!("../../../packaging/node/distributions").lines().filter(|line| !line.starts_with('#'));
    rows.filter_map(|row| {
        let mut includes = row.split_whitespace().skip(3);
        Some(OUR_FILE.replace("common-auth", includes.next()?).replace("common-account", includes.next()?))
    })
}

/// `directory` takes the place of `/etc/pam.d`.
fn check_with_service(service: &CStr, directory: Option<&Path>, user: &str, password: &str) -> bool {
    let Some(pam) = &*PAM else { return false };
    let (Ok(user), Ok(password)) = (CString::new(user), CString::new(password)) else {
        return false;
    };
    let Ok(directory) = directory.map(|it| CString::new(it.as_os_str().as_bytes())).transpose() else {
        return false;
    };
    let conversation = Conversation { converse, data: password.as_ptr().cast_mut().cast::<c_void>() };
    let mut handle = std::ptr::null_mut();
    // SAFETY: all pointers outlive the handle, which ends below; each handle is used by one thread.
    unsafe {
        let (service, user) = (service.as_ptr(), user.as_ptr());
        let mut status = match (&directory, pam.start_confdir) {
            (None, _) => (pam.start)(service, user, &conversation, &mut handle),
            (Some(directory), Some(start)) => {
                start(service, user, &conversation, directory.as_ptr(), &mut handle)
            }
            (Some(_), None) => return false,
        };
        if status != PAM_SUCCESS {
            return false;
        }
        // Disable PAM's failure delay. The caller delays all refusals by the same time.
        let delay_callback: extern "C" fn(c_int, u32, *mut c_void) = no_delay;
        (pam.set_item)(handle, PAM_FAIL_DELAY, delay_callback as *const c_void);
        status = (pam.authenticate)(handle, PAM_SILENT | PAM_DISALLOW_NULL_AUTHTOK);
        if status == PAM_SUCCESS {
            status = (pam.acct_mgmt)(handle, PAM_SILENT | PAM_DISALLOW_NULL_AUTHTOK);
        }
        (pam.end)(handle, status);
        status == PAM_SUCCESS
    }
}

extern "C" fn no_delay(_status: c_int, _microseconds: u32, _data: *mut c_void) {}

/// The conversation callback. It answers every prompt with the password, and PAM frees the responses.
extern "C" fn converse(
    count: c_int,
    messages: *mut *const Message,
    responses: *mut *mut Response,
    data: *mut c_void,
) -> c_int {
    if count <= 0 || count > MESSAGES_MAX || messages.is_null() || responses.is_null() {
        return PAM_CONV_ERR;
    }
    // SAFETY: PAM gives `count` messages and takes as many responses, allocated by malloc; `data` is
    // the password that `check_with_service` holds until PAM has ended.
    unsafe {
        let allocated = libc::calloc(count as usize, std::mem::size_of::<Response>()).cast::<Response>();
        if allocated.is_null() {
            return PAM_CONV_ERR;
        }
        for index in 0..count as usize {
            let message = *messages.add(index);
            if message.is_null() {
                continue;
            }
            if matches!((*message).style, PAM_PROMPT_ECHO_OFF | PAM_PROMPT_ECHO_ON) {
                let password = CStr::from_ptr(data.cast::<c_char>());
                (*allocated.add(index)).text = libc::strdup(password.as_ptr());
            }
        }
        *responses = allocated;
    }
    PAM_SUCCESS
}

/// Whether PAM checks passwords, which needs its service file. A tree below `RHAPSODY_ROOT` has its own users.
pub fn is_used(paths: &Paths) -> bool {
    paths.is_system() && paths.pam_service().exists() && available()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_copy_of_a_missing_file_judges_logins_under_its_name() {
        if !reads_copies() {
            return rhapsody_test_support::missing("needs Linux-PAM 1.4");
        }
        let root = tempfile::tempdir().unwrap();
        let paths = Paths::below(root.path());
        let write = |file: &str, text: &str| {
            rhapsody_host::files::write_volatile(&paths.at(file), text.as_bytes(), 0o644).unwrap();
        };
        write("/etc/pam.d/rhapsody", OUR_FILE);
        let rule = "auth required pam_succeed_if.so quiet user != nobody service = pcsd";
        write(kept::PAM_FILE, &format!("{rule}\naccount required pam_permit.so\n"));
        kept::renew_all(&paths).unwrap();
        std::fs::remove_file(paths.at(kept::PAM_FILE)).unwrap();
        assert_eq!(["root", "nobody"].map(|user| check(&paths, user, "")), [true, false]);
        for included in ["/usr/lib/pam.d/site", "/etc/pam.d/site"] {
            write(included, included);
            let link = kept::pam_directory(&paths).unwrap().join("site");
            assert_eq!(std::fs::read_to_string(link).unwrap(), included);
        }
    }

    #[test]
    fn only_a_file_that_is_unchanged_to_the_byte_is_left_out() {
        let includes = ["auth", "account", "password", "session"].map(|it| format!("@include common-{it}\n"));
        let debians = format!("#%PAM-1.0\n{}", includes.concat());
        let file = |text: &str| Ok(Vec::from(text));
        let changed = |text: &str| file(&format!("{text}@include common-auth-duo\n"));
        let on_red_hat =
            OUR_FILE.replace("common-auth", "system-auth").replace("common-account", "system-auth");
        for ours in [OUR_FILE, &on_red_hat] {
            assert_eq!(services(file(ours), Err(io::ErrorKind::NotFound.into())), [c"rhapsody"]);
            assert_eq!(services(file(ours), file(&debians)), [c"pcsd"]);
            assert_eq!(services(file(ours), changed(&debians)), [c"pcsd"]);
            assert_eq!(services(changed(ours), file(&debians)), [c"rhapsody"]);
            assert_eq!(services(changed(ours), changed(&debians)), [c"rhapsody", c"pcsd"]);
            assert_eq!(services(changed(ours), Err(io::ErrorKind::Other.into())), [c"rhapsody", c"pcsd"]);
        }
    }
}
