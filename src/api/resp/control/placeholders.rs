//! The fields of INFO for parts of Redis that Kvorum lacks or does not measure. Monitoring scripts fail without them.

/// A section, the value that Redis has while a part is unused, and the fields with that value.
const PLACEHOLDERS: &[(&str, &str, &str)] = &[
    ("server", "00000000", "redis_git_sha1"),
    ("server", "0", "redis_git_dirty redis_build_id io_threads_active"),
    ("server", "0.0.0", "gcc_version"),
    ("server", "10", "hz configured_hz"),
    (
        "clients",
        "0",
        "cluster_connections client_recent_max_input_buffer client_recent_max_output_buffer total_blocking_keys_on_nokey",
    ),
    (
        "memory",
        "0",
        "used_memory_overhead allocator_allocated allocator_active allocator_resident allocator_muzzy used_memory_lua \
         used_memory_vm_eval used_memory_vm_functions used_memory_vm_total allocator_frag_bytes allocator_rss_bytes \
         rss_overhead_bytes mem_not_counted_for_evict mem_replication_backlog mem_total_replication_buffers \
         mem_clients_slaves mem_cluster_links mem_aof_buffer mem_overhead_db_hashtable_rehashing active_defrag_running \
         lazyfree_pending_objects lazyfreed_objects",
    ),
    ("memory", "0B", "used_memory_lua_human used_memory_vm_total_human"),
    ("memory", "0.00", "allocator_frag_ratio allocator_rss_ratio rss_overhead_ratio"),
    (
        "persistence",
        "0",
        "current_cow_peak current_cow_size current_cow_size_age current_save_keys_processed current_save_keys_total \
         rdb_last_cow_size rdb_last_load_keys_expired rdb_last_load_keys_loaded aof_rewrites \
         aof_rewrites_consecutive_failures aof_last_cow_size module_fork_in_progress module_fork_last_cow_size",
    ),
    ("persistence", "0.00", "current_fork_perc"),
    (
        "persistence",
        "-1",
        "rdb_current_bgsave_time_sec aof_last_rewrite_time_sec aof_current_rewrite_time_sec",
    ),
    (
        "stats",
        "0",
        "sync_full sync_partial_ok sync_partial_err expired_time_cap_reached_count expire_cycle_cpu_milliseconds \
         evicted_clients evicted_scripts total_eviction_exceeded_time current_eviction_exceeded_time latest_fork_usec \
         total_forks migrate_cached_sockets slave_expires_tracked_keys active_defrag_hits active_defrag_misses \
         active_defrag_key_hits active_defrag_key_misses total_active_defrag_time current_active_defrag_time \
         unexpected_error_replies dump_payload_sanitizations total_reads_processed total_writes_processed \
         io_threaded_reads_processed io_threaded_writes_processed io_threaded_total_prefetch_batches \
         io_threaded_total_prefetch_entries client_query_buffer_limit_disconnections reply_buffer_shrinks \
         reply_buffer_expands eventloop_cycles eventloop_duration_sum eventloop_duration_cmd_sum \
         instantaneous_eventloop_cycles_per_sec instantaneous_eventloop_duration_usec acl_access_denied_tls_cert",
    ),
    ("stats", "0.00", "instantaneous_input_repl_kbps instantaneous_output_repl_kbps expired_stale_perc"),
    ("replication", "0000000000000000000000000000000000000000", "master_replid2"),
    ("replication", "-1", "second_repl_offset"),
    ("replication", "0", "repl_backlog_active repl_backlog_first_byte_offset repl_backlog_histlen"),
    ("replication", "1048576", "repl_backlog_size"),
    (
        "cpu",
        "0.000000",
        "used_cpu_sys_children used_cpu_user_children used_cpu_sys_main_thread used_cpu_user_main_thread",
    ),
];

/// The names and values of a section.
pub(super) fn placeholders(section: &str) -> impl Iterator<Item = (&'static str, &'static str)> {
    let rows = PLACEHOLDERS.iter().filter(move |(known, ..)| *known == section);
    rows.flat_map(|(_, value, names)| names.split(' ').map(|name| (name, *value)))
}
