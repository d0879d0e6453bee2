//! Commands that the connection or the node runs by itself.

use crate::model::Scope;

/// A command that is no function of keys and values.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Control {
    AclCat,
    AclDeluser,
    AclDryrun,
    AclGenpass,
    AclGetuser,
    AclList,
    AclLoad,
    AclLog,
    AclSave,
    AclSetuser,
    AclUsers,
    AclWhoami,
    Auth,
    Bgrewriteaof,
    Bgsave,
    ClientCaching,
    ClientCapa,
    ClientConsistency,
    ClientEviction,
    ClientGetname,
    ClientGetredir,
    ClientId,
    ClientInfo,
    ClientKill,
    ClientList,
    ClientNoEvict,
    ClientNoTouch,
    ClientPause,
    ClientReply,
    ClientSetinfo,
    ClientSetname,
    ClientTracking,
    ClientTrackinginfo,
    ClientUnblock,
    ClientUnpause,
    ClusterCountkeysinslot,
    ClusterGetkeysinslot,
    ClusterInfo,
    ClusterKeyslot,
    ClusterMyid,
    ClusterMyshardid,
    ClusterNodes,
    ClusterReplicas,
    ClusterShards,
    ClusterSlots,
    Command,
    CommandCount,
    CommandDocs,
    CommandGetkeys,
    CommandGetkeysandflags,
    CommandInfo,
    CommandList,
    ConfigGet,
    ConfigResetstat,
    ConfigRewrite,
    ConfigSet,
    Container,

    Discard,
    Echo,
    Exec,
    Hello,
    Help,
    Info,
    Keys,
    Lastsave,
    LatencyDoctor,
    LatencyHistogram,
    LatencyHistory,
    LatencyLatest,
    LatencyReset,
    MemoryDoctor,
    MemoryPurge,
    MemoryStats,
    ModuleList,

    Monitor,
    Multi,
    ObjectFreq,
    Ok,
    Ping,
    Quit,
    Randomkey,
    Readonly,
    Readwrite,
    Replconf,
    Replicaof,
    Reset,
    Role,
    Save,
    Scan,
    ScriptKill,
    Select,
    SentinelAddress,
    SentinelCkquorum,
    SentinelMaster,
    SentinelMasters,
    SentinelReplicas,
    SentinelSentinels,
    Shutdown,
    SlowlogGet,
    SlowlogLen,
    SlowlogReset,
    Subscribe(Scope),
    Sync,
    Time,
    Unsubscribe(Scope),
    Unwatch,
    Wait,
    Waitaof,
    Watch,
    Why,
}

impl Control {
    /// Whether the command makes sense only on a connection that outlasts it.
    pub(crate) fn needs_connection(self) -> bool {
        use Control::*;
        let is_of_client = matches!(
            self,
            ClientCaching
                | ClientCapa
                | ClientConsistency
                | ClientEviction
                | ClientGetname
                | ClientGetredir
                | ClientId
                | ClientInfo
                | ClientNoEvict
                | ClientNoTouch
                | ClientReply
                | ClientSetinfo
                | ClientSetname
                | ClientTracking
                | ClientTrackinginfo
        );
        let is_of_transaction = matches!(self, Multi | Exec | Discard | Watch | Unwatch);
        let streams = matches!(self, Subscribe(_) | Unsubscribe(_) | Monitor | Replconf | Sync);
        let sets_up = matches!(self, Auth | Hello | Ok | Readonly | Readwrite | Reset);
        is_of_client
            || is_of_transaction
            || streams
            || sets_up
            || matches!(self, Quit | Shutdown | Wait | Waitaof)
    }
}
