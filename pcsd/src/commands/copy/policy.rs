//! Looks up the label that the SELinux policy intends for a path, as `restorecon` does.

#![allow(unsafe_code)]

use libloading::Library;
use rustix::fs::FileType;
use std::ffi::{CStr, CString, c_char, c_int, c_uint, c_void};
use std::ptr::{null, null_mut};

/// It exists if the kernel uses SELinux.
const ENFORCE: &str = "/sys/fs/selinux/enforce";
const SELABEL_CTX_FILE: c_uint = 0;

type Open = unsafe extern "C" fn(c_uint, *const c_void, c_uint) -> *mut c_void;

pub struct Policy {
    handle: *mut c_void,
    lookup: unsafe extern "C" fn(*mut c_void, *mut *mut c_char, *const c_char, c_int) -> c_int,
    free: unsafe extern "C" fn(*mut c_char),
    close: unsafe extern "C" fn(*mut c_void),
}

impl Policy {
    /// `None` without SELinux, its library or its file contexts.
    pub fn load() -> Option<Policy> {
        std::fs::metadata(ENFORCE).ok()?;
        // SAFETY: the signatures are those of the manual, and the library is never unloaded.
        unsafe {
            let library = std::mem::ManuallyDrop::new(Library::new("libselinux.so.1").ok()?);
            let open: Open = *library.get("selabel_open".as_bytes()).ok()?;
            Some(Policy {
                lookup: *library.get("selabel_lookup_raw".as_bytes()).ok()?,
                free: *library.get("freecon".as_bytes()).ok()?,
                close: *library.get("selabel_close".as_bytes()).ok()?,
                handle: std::ptr::NonNull::new(open(SELABEL_CTX_FILE, null(), 0))?.as_ptr(),
            })
        }
    }

    pub fn label(&self, path: &str, kind: FileType) -> Option<Vec<u8>> {
        let (path, mut found) = (CString::new(path).ok()?, null_mut());
        // SAFETY: the handle is open, and a lookup that succeeds returns a string for the caller to free.
        unsafe {
            if (self.lookup)(self.handle, &raw mut found, path.as_ptr(), kind.as_raw_mode() as c_int) != 0 {
                return None;
            }
            let label = CStr::from_ptr(found).to_bytes_with_nul().to_vec();
            (self.free)(found);
            Some(label)
        }
    }
}

impl Drop for Policy {
    fn drop(&mut self) {
        // SAFETY: nothing else has the handle.
        unsafe { (self.close)(self.handle) }
    }
}
