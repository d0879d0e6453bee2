//! Pods of a StatefulSet, and whether the set still wants them.

use serde_json::Value;

/// A pod of a StatefulSet: `kvorum-2` is number 2 of the set `kvorum`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Pod {
    /// The name of the StatefulSet.
    pub set: String,
    /// Its place in the set.
    pub number: u64,
    /// The rest of its address after its name: the domain of the set's service, and the port.
    pub domain: String,
}

impl Pod {
    /// The pod of a member, by the address at which other members reach it: `kvorum-2.kvorum-headless.shop.svc:7000`.
    pub fn of_member(address: &str) -> Option<Pod> {
        let (name, domain) = address.split_once('.')?;
        let (set, digits) = name.rsplit_once('-')?;
        let number: u64 = digits.parse().ok()?;
        // `a-02` and `a-+2` are names of something else.
        let is_pod = !set.is_empty() && number.to_string() == digits;
        is_pod.then(|| Pod { set: set.to_owned(), number, domain: domain.to_owned() })
    }

    /// Its name.
    pub fn name(&self) -> String {
        format!("{}-{}", self.set, self.number)
    }

    /// Whether both belong to one release: they have the same service.
    pub(super) fn is_beside(&self, other: &Pod) -> bool {
        self.domain == other.domain
    }

    /// Whether its StatefulSet no longer includes this pod: it was scaled down, or `ordinals.start` was raised.
    ///
    /// No pod is surplus in a set with 0 replicas, which only pauses its cluster, or in a set that is being deleted:
    /// its volumes stay, and the cluster can come back as it was. Read replicas (`may_all_go`) have no data of their
    /// own, so all of them may go.
    ///
    /// # Errors
    /// The set names no replicas, or is being deleted.
    pub fn is_surplus(&self, set: &Value, may_all_go: bool) -> Result<bool, String> {
        if !set["metadata"]["deletionTimestamp"].is_null() {
            return Err(format!("the StatefulSet {} is being deleted", self.set));
        }
        let replicas = set["spec"]["replicas"].as_u64();
        let replicas =
            replicas.ok_or_else(|| format!("the StatefulSet {} has no replica count", self.set))?;
        let first = set["spec"]["ordinals"]["start"].as_u64().unwrap_or(0);
        Ok((replicas > 0 || may_all_go) && !(first..first.saturating_add(replicas)).contains(&self.number))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn names_of_pods() {
        let pod = Pod::of_member("my-kv-12.my-kv-headless.shop.svc.cluster.local:7000").expect("a pod");
        assert_eq!((pod.set.as_str(), pod.number, pod.name()), ("my-kv", 12, "my-kv-12".to_owned()));
        assert!(
            pod.is_beside(&Pod::of_member("x-0.my-kv-headless.shop.svc.cluster.local:7000").expect("a pod"))
        );
        assert!(!pod.is_beside(&Pod::of_member("my-kv-0.my-kv-headless.test.svc:7000").expect("a pod")));
        for other in ["127.0.0.1:7000", "kvorum-1:7000", "kv.a:1", "kv-01.a:1", "-1.a:1", "kv-x.a:1", ""] {
            assert_eq!(Pod::of_member(other), None, "{other}");
        }
    }

    /// Goal: a pod goes for good only if its set lives, wants somebody, and does not want this one.
    #[test]
    fn only_scaling_makes_a_pod_one_too_many() {
        let surplus = |number, spec: Value, may_all_go| {
            let pod = Pod { set: "kv".to_owned(), number, domain: String::new() };
            pod.is_surplus(&json!({"metadata": {}, "spec": spec}), may_all_go)
        };
        assert_eq!(surplus(3, json!({"replicas": 3}), false), Ok(true));
        assert_eq!(surplus(2, json!({"replicas": 3}), false), Ok(false));
        assert_eq!(surplus(1, json!({"replicas": 1}), false), Ok(true));
        assert_eq!(surplus(0, json!({"replicas": 0}), false), Ok(false));
        assert_eq!(surplus(0, json!({"replicas": 0}), true), Ok(true));
        assert_eq!(surplus(5, json!({"replicas": 3, "ordinals": {"start": 3}}), false), Ok(false));
        assert_eq!(surplus(6, json!({"replicas": 3, "ordinals": {"start": 3}}), false), Ok(true));
        assert_eq!(surplus(2, json!({"replicas": 3, "ordinals": {"start": 3}}), false), Ok(true));
        assert_eq!(surplus(3, json!({"replicas": 3, "ordinals": {"start": 3}}), false), Ok(false));
        assert_eq!(surplus(2, json!({"replicas": 0, "ordinals": {"start": 3}}), false), Ok(false));
        assert!(surplus(3, json!({}), false).is_err());
        let deleted =
            json!({"metadata": {"deletionTimestamp": "2026-11-23T08:00:00Z"}, "spec": {"replicas": 3}});
        let pod = Pod { set: "kv".to_owned(), number: 3, domain: String::new() };
        assert!(pod.is_surplus(&deleted, false).is_err_and(|reason| reason.contains("being deleted")));
    }
}
