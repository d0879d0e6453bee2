//! Cluster settings as documents. Their fields are the named rows of the table of settings.

use std::borrow::Cow;

use poem_openapi::registry::{MetaSchema, MetaSchemaRef, Registry};
use poem_openapi::types::{ParseError, ParseFromJSON, ParseResult, ToJSON, Type};
use serde_json::{Value, json};

use crate::engine::commands::parse_setting;
use crate::model::limits::MAX_DEADLINE_MS;
use crate::model::{Assignment, Policy, Setting, SettingType, SettingValue};
use crate::service::Error;

/// The largest number that every JSON reader keeps exact.
const MAX_NUMBER: u64 = MAX_DEADLINE_MS;

pub(crate) type SettingsBody = SettingsDocument<false>;
pub(crate) type SettingsChangeBody = SettingsDocument<true>;

/// All settings, or with `IS_CHANGE` those to update.
#[derive(Debug)]
pub(crate) struct SettingsDocument<const IS_CHANGE: bool>(Vec<(&'static Setting, Value)>);

impl SettingsBody {
    pub(crate) fn new(values: Vec<Assignment>) -> SettingsBody {
        let encode = |value| match value {
            SettingValue::Number(number) => json!(number),
            SettingValue::Switch(is_on) => json!(is_on),
            SettingValue::Unset => Value::Null,
            text => json!(text.to_string()),
        };
        SettingsDocument(values.into_iter().map(|(setting, value)| (setting, encode(value))).collect())
    }
}

impl SettingsChangeBody {
    pub(crate) fn assignments(self) -> Result<Vec<Assignment>, Error> {
        self.0
            .into_iter()
            .map(|(setting, value)| Ok((setting, decode(setting, &value).map_err(Error::InvalidArgument)?)))
            .collect()
    }
}

/// The assignment of a CONFIG SET that may run without a Redis connection. `None` for any other command.
pub(crate) fn setting_command(words: &[&[u8]]) -> Result<Option<Assignment>, Error> {
    let [config, set, name, value] = words else { return Ok(None) };
    if !config.eq_ignore_ascii_case(b"config") || !set.eq_ignore_ascii_case(b"set") {
        return Ok(None);
    }
    let Some(setting) = Setting::in_redis(name).filter(|setting| setting.is_http_command) else {
        return Ok(None);
    };
    Ok(Some((setting, parse_setting(setting, value).map_err(Error::InvalidArgument)?)))
}

impl<const IS_CHANGE: bool> Type for SettingsDocument<IS_CHANGE> {
    const IS_REQUIRED: bool = true;

    type RawValueType = Self;
    type RawElementValueType = Self;

    fn name() -> Cow<'static, str> {
        Cow::Borrowed(if IS_CHANGE { "SettingsChange" } else { "Settings" })
    }

    fn schema_ref() -> MetaSchemaRef {
        MetaSchemaRef::Reference(Self::name().into_owned())
    }

    fn register(registry: &mut Registry) {
        let description = if IS_CHANGE {
            "Settings to update. Omitted settings are unchanged. The store shrinks to a lower limit gradually."
        } else {
            "Replicated cluster settings."
        };
        registry.create_schema::<Self, _>(Self::name().into_owned(), |_| MetaSchema {
            title: Some(Self::name().into_owned()),
            description: Some(description),
            required: Setting::named().filter(|_| !IS_CHANGE).map(|(name, _)| name).collect(),
            properties: Setting::named().map(|(name, setting)| (name, property(setting))).collect(),
            ..MetaSchema::new("object")
        });
    }

    fn as_raw_value(&self) -> Option<&Self> {
        Some(self)
    }

    fn raw_element_iter<'a>(&'a self) -> Box<dyn Iterator<Item = &'a Self> + 'a> {
        Box::new(self.as_raw_value().into_iter())
    }
}

impl ToJSON for SettingsBody {
    fn to_json(&self) -> Option<Value> {
        Some(self.0.iter().filter_map(|(setting, value)| Some((setting.name?, value.clone()))).collect())
    }
}

impl ParseFromJSON for SettingsChangeBody {
    fn parse_from_json(value: Option<Value>) -> ParseResult<Self> {
        let mut fields = match value.unwrap_or_default() {
            Value::Object(fields) => fields,
            other => return Err(ParseError::expected_type(other)),
        };
        let mut values = Vec::new();
        for (name, setting) in Setting::named() {
            let field = fields.remove(name);
            let value = if is_number(setting) {
                Option::<u64>::parse_from_json(field).map_err(ParseError::propagate)?.map(Value::from)
            } else if setting.kind == SettingType::Switch {
                Option::<bool>::parse_from_json(field).map_err(ParseError::propagate)?.map(Value::from)
            } else {
                // poem-openapi would take `false` for the text "false".
                match field.unwrap_or_default() {
                    Value::Null => None,
                    text @ Value::String(_) => Some(text),
                    _ => return Err(ParseError::custom(format!("{name} must be a string."))),
                }
            };
            values.extend(value.map(|value| (setting, value)));
        }
        match fields.keys().next() {
            Some(name) => Err(ParseError::custom(format!("unknown field `{name}`."))),
            None => Ok(SettingsDocument(values)),
        }
    }
}

fn is_number(setting: &Setting) -> bool {
    matches!(setting.kind, SettingType::Size | SettingType::Integer)
}

fn property(setting: &Setting) -> MetaSchemaRef {
    let schema = match setting.kind {
        SettingType::Size | SettingType::Integer => u64::schema_ref(),
        SettingType::Switch => bool::schema_ref(),
        SettingType::Policy | SettingType::Events | SettingType::Prefixes => String::schema_ref(),
    };
    schema.merge(MetaSchema { description: Some(setting.help), ..MetaSchema::ANY })
}

fn decode(setting: &Setting, value: &Value) -> Result<SettingValue, String> {
    let text = value.as_str().unwrap_or_default();
    match value.as_u64() {
        Some(number) if number > MAX_NUMBER => Err("numeric settings must be at most 2^53 - 1".to_owned()),
        Some(number) => Ok(SettingValue::Number(number.into())),
        None if setting.kind == SettingType::Policy => Policy::parse(text)
            .map(SettingValue::Policy)
            .map_err(|_| format!("{} must be one of {}", setting.label(), Policy::names())),
        None if value.is_boolean() => Ok(SettingValue::Switch(*value == true)),
        None => parse_setting(setting, text.as_bytes()),
    }
}
