//! The value of `client-output-buffer-limit`.

use std::time::Duration;

use crate::engine::commands::parse_size;
use crate::service::{OutputLimit, OutputLimits};

/// The limits of the classes `normal`, `slave` and `pubsub`. No client is a replica, so that one is only shown.
#[derive(Clone, Copy)]
pub(super) struct ClassLimits([OutputLimit; 3]);

impl Default for ClassLimits {
    fn default() -> ClassLimits {
        let OutputLimits { normal, pubsub } = OutputLimits::default();
        ClassLimits([normal, OutputLimit::default(), pubsub])
    }
}

impl ClassLimits {
    /// These limits, changed by groups of a class, two sizes and seconds. The errors are those of Redis.
    pub(super) fn with(mut self, text: &str) -> Result<ClassLimits, &'static str> {
        for group in text.split_whitespace().collect::<Vec<_>>().chunks(4) {
            let [class, hard, soft, seconds] = *group else {
                return Err("Wrong number of arguments in buffer limit configuration.");
            };
            let class = match class.to_ascii_lowercase().as_str() {
                "normal" => 0,
                "slave" | "replica" => 1,
                "pubsub" => 2,
                _ => return Err("Invalid client class specified in buffer limit configuration."),
            };
            let (Some(hard), Some(soft), Ok(seconds)) = (parse_size(hard), parse_size(soft), seconds.parse())
            else {
                return Err("Error in hard, soft or soft_seconds setting in buffer limit configuration.");
            };
            self.0[class] = OutputLimit {
                hard_bytes: hard as usize,
                soft_bytes: soft as usize,
                soft_time: Duration::from_secs(seconds),
            };
        }
        Ok(self)
    }

    pub(super) fn in_force(self) -> OutputLimits {
        OutputLimits { normal: self.0[0], pubsub: self.0[2] }
    }

    /// The text of CONFIG GET.
    pub(super) fn text(&self) -> String {
        let group = |(class, limit): (&str, &OutputLimit)| {
            format!("{class} {} {} {}", limit.hard_bytes, limit.soft_bytes, limit.soft_time.as_secs())
        };
        ["normal", "slave", "pubsub"].into_iter().zip(&self.0).map(group).collect::<Vec<_>>().join(" ")
    }
}
