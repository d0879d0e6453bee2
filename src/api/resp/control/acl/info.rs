//! The ACL subcommands that need no admin: WHOAMI, CAT and GENPASS.

use crate::api::resp::session::{DEFAULT_USER, Session};
use crate::engine::commands::{Failure, Output, Request, all};

const DEFAULT_PASSWORD_BITS: i64 = 256;
const MAX_PASSWORD_BITS: i64 = 4_096;

pub(crate) fn who_am_i(session: &Session, output: &mut Output) -> Result<(), Failure> {
    let user = session.client.labels.lock().user.clone();
    output.bulk(user.as_deref().unwrap_or(DEFAULT_USER).as_bytes());
    Ok(())
}

/// The categories, or the commands of one.
pub(crate) fn categories(request: &Request<'_>, output: &mut Output) -> Result<(), Failure> {
    let mut names: Vec<&str> = Vec::new();
    match request.len() {
        2 => {
            for name in all().iter().flat_map(|spec| spec.flags.categories()) {
                if !names.contains(&name) {
                    names.push(name);
                }
            }
        }
        3 => {
            let wanted = String::from_utf8_lossy(request.word(2)).to_lowercase();
            let is_in = |name: &&str| *name == wanted;
            names.extend(
                all().iter().filter(|spec| spec.flags.categories().iter().any(is_in)).map(|s| s.name),
            );
            if names.is_empty() {
                return Err(Failure::new(format!("ERR Unknown category '{wanted}'")));
            }
        }
        _ => return Err(Failure::usage(request)),
    }
    output.array(names.len());
    names.iter().for_each(|name| output.bulk(name.as_bytes()));
    Ok(())
}

/// Random hexadecimal digits.
pub(crate) fn generate_password(request: &Request<'_>, output: &mut Output) -> Result<(), Failure> {
    let bits = match request.len() {
        2 => DEFAULT_PASSWORD_BITS,
        3 => request.integer(2)?,
        _ => return Err(Failure::usage(request)),
    };
    if !(1..=MAX_PASSWORD_BITS).contains(&bits) {
        return Err(Failure::new(format!(
            "ERR ACL GENPASS argument must be the number of bits for the output password, a positive number up to \
             {MAX_PASSWORD_BITS}"
        )));
    }
    let mut digits = vec![0; (bits as usize).div_ceil(4)];
    getrandom::fill(&mut digits).map_err(|_| Failure::INTERNAL)?;
    let password: String =
        digits.iter().filter_map(|byte| char::from_digit(u32::from(byte % 16), 16)).collect();
    output.bulk(password.as_bytes());
    Ok(())
}
