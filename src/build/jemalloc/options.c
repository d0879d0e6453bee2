/* jemalloc reads this symbol before its first allocation. Rust could export it only with `unsafe`. */
const char *_rjem_malloc_conf =
    /* All threads share one arena, because a value is freed on another thread than that which made it. */
    "narenas:1,bin_shards:1-512:4,tcache_max:16384,"
    /* Free pages return to the system within 200 ms, also on an idle node. */
    "dirty_decay_ms:200,background_thread:true,"
    /* Huge pages would round a store up by the megabyte. */
    "thp:never";
