//! Password checks by PAM. libpam is loaded at run time, so it is optional for both building and running.
//!
//! This is the only caller of libpam. It is unsafe because it uses five C functions and one callback.
#![allow(unsafe_code)]

use libloading::Library;
use std::ffi::{CStr, CString, c_char, c_int, c_void};
use std::sync::LazyLock;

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

/// The functions of libpam.
struct Pam {
    start: unsafe extern "C" fn(*const c_char, *const c_char, *const Conversation, *mut *mut c_void) -> c_int,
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

/// Checks the password and account of `user`. Blocks.
pub fn check(user: &str, password: &str) -> bool {
    let rules = |service: &CStr| std::fs::read(format!("/etc/pam.d/{}", service.to_string_lossy())).ok();
    services(rules).into_iter().all(|service| check_with_service(service, user, password))
}

/// Chooses the PAM services to check. A site's custom rules for pcs's pcsd apply too. A service that only includes the
/// system's rules is then left out, because a one-time password can be checked only once.
fn services(rules: impl Fn(&CStr) -> Option<Vec<u8>>) -> Vec<&'static CStr> {
    let mut custom = vec![c"rhapsody", c"pcsd"];
    custom.retain(|service| {
        rules(service).is_some_and(|text| String::from_utf8_lossy(&text).lines().any(is_custom_rule))
    });
    if custom.is_empty() { vec![c"rhapsody"] } else { custom }
}

/// Whether a line of a service file is neither blank, a comment, nor an include of the distribution's default rules.
fn is_custom_rule(line: &str) -> bool {
    match line.split_whitespace().collect::<Vec<_>>()[..] {
        ["@include", file] | [_, "include", file] => !file.starts_with("common-") && file != "system-auth",
        [first, ..] => !first.starts_with('#'),
        [] => false,
    }
}

fn check_with_service(service: &CStr, user: &str, password: &str) -> bool {
    let Some(pam) = &*PAM else { return false };
    let (Ok(user), Ok(password)) = (CString::new(user), CString::new(password)) else {
        return false;
    };
    let conversation = Conversation { converse, data: password.as_ptr().cast_mut().cast::<c_void>() };
    let mut handle = std::ptr::null_mut();
    // SAFETY: all pointers outlive the handle, which ends below; each handle is used by one thread.
    unsafe {
        let mut status = (pam.start)(service.as_ptr(), user.as_ptr(), &conversation, &mut handle);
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_service_with_custom_rules_is_checked() {
        let stock = include_str!("../../../packaging/pam.d/rhapsody");
        let custom = format!("auth requisite pam_succeed_if.so user != former\n{stock}");
        let chosen = |ours: &str, theirs: Option<&str>| {
            services(|name| if name == c"pcsd" { theirs } else { Some(ours) }.map(Vec::from))
        };
        assert_eq!(chosen(stock, None), [c"rhapsody"]);
        assert_eq!(chosen(stock, Some(stock)), [c"rhapsody"]);
        assert_eq!(chosen(stock, Some(&custom)), [c"pcsd"]);
        assert_eq!(chosen(&custom, Some(&custom)), [c"rhapsody", c"pcsd"]);
    }
}
