//! Permissions as a form shows them: a role, and the prefixes of the keys that it covers.

use percent_encoding::{AsciiSet, CONTROLS, percent_decode, percent_encode};

use crate::api::ui::fields::Fields;
use crate::api::ui::notice::sentence;
use crate::model::{Access, Grant, Permissions, Role};

/// Follows a prefix whose keys are read-only, though the role could write.
const READ_ONLY: &str = "(read)";

/// Bytes with a meaning in a list of prefixes. A prefix escapes them.
const SEPARATORS: &AsciiSet = &CONTROLS.add(b' ').add(b',').add(b'%').add(b'(');

/// A role to choose.
pub(super) struct Choice {
    pub(super) name: &'static str,
    pub(super) title: &'static str,
    pub(super) is_chosen: bool,
}

/// The roles to choose from, up to `highest`.
pub(super) fn roles(chosen: Role, highest: Role) -> Vec<Choice> {
    let choice = |role: Role| Choice {
        name: role.name(),
        title: match role {
            Role::Reader => "reader: reads keys",
            Role::Editor => "editor: reads and writes keys",
            Role::Admin => "admin: everything",
        },
        is_chosen: role == chosen,
    };
    Role::ALL.into_iter().filter(|role| *role <= highest).map(choice).collect()
}

/// The prefixes of grants, percent-encoded: `app:, shared: (read)`; empty for all keys.
pub(super) fn prefixes(permissions: &Permissions) -> String {
    let written = permissions.grants().iter().map(|grant| {
        let is_limited = grant.access == Access::Read && permissions.role() > Role::Reader;
        percent_encode(&grant.prefix, SEPARATORS).to_string() + if is_limited { " (read)" } else { "" }
    });
    written.collect::<Vec<_>>().join(", ")
}

/// The role in a form.
pub(super) fn role(form: &Fields) -> Option<Role> {
    form.text("role")?.parse().ok()
}

/// The permissions in a form. The error says why they are invalid.
pub(super) fn permissions(form: &Fields) -> Result<Permissions, String> {
    let role = role(form).ok_or_else(|| "Choose a role.".to_owned())?;
    let prefixes = form.text("prefixes").unwrap_or_default().split(',').map(str::trim);
    let grant = |text: &str| {
        let read = text.strip_suffix(READ_ONLY).map(str::trim_end);
        let access = if role == Role::Reader || read.is_some() { Access::Read } else { Access::Write };
        let prefix: Vec<u8> = percent_decode(read.unwrap_or(text).as_bytes()).collect();
        Grant { prefix: prefix.into(), access }
    };
    let grants = prefixes.filter(|prefix| !prefix.is_empty()).map(grant).collect();
    Permissions::new(role, grants).map_err(|error| sentence(&error.to_string()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(form: &str) -> Result<Permissions, String> {
        permissions(&Fields::parse(form.as_bytes()))
    }

    #[test]
    fn what_a_form_shows_is_read_back() {
        for form in
            ["role=editor&prefixes=app:,+shared:+(read)", "role=reader&prefixes=a", "role=admin&prefixes="]
        {
            let known = of(form).expect("valid");
            let again = format!("role={}&prefixes={}", known.role(), prefixes(&known).replace(' ', "+"));
            assert_eq!(of(&again), Ok(known), "{form}");
        }
        assert_eq!(of("role=editor&prefixes=a,b+(read)").expect("valid").grants()[1].access, Access::Read);
        // A form that comes back unedited changes nothing, whatever bytes a prefix has.
        for prefix in [&b"a,b"[..], b" ", b"\xff%(read)", "ä ".as_bytes()] {
            let grant = Grant { prefix: prefix.to_vec().into(), access: Access::Write };
            let known = Permissions::new(Role::Editor, vec![grant]).expect("valid");
            let shown = prefixes(&known).replace('%', "%25").replace('+', "%2B").replace(' ', "+");
            assert_eq!(of(&format!("role=editor&prefixes={shown}")), Ok(known), "{prefix:?}");
        }
        for wrong in ["", "role=king", "role=admin&prefixes=a"] {
            assert!(of(wrong).is_err(), "{wrong}");
        }
    }
}
