// Wraps SQLite's page cache, to skip the truncations that cannot remove a page.
//
// Every commit truncates the cache to the size of the database. SQLite returns at once if no higher key was ever used.
// But to reorder the pages of a B-tree, it briefly gives one of them a key at 1 GiB. In a smaller database, most commits
// would therefore visit every cached page.
#include <sqlite3.h>
#include <stdlib.h>

/// Invariant: at most `above_count` pages have a key above `bound`.
struct sqlite3_pcache {
    sqlite3_pcache *inner;
    unsigned bound;
    unsigned above_count;
};

static sqlite3_pcache_methods2 standard;

static sqlite3_pcache *create(int page_bytes, int extra_bytes, int is_purgeable) {
    sqlite3_pcache *cache = calloc(1, sizeof *cache);
    if (!cache) return NULL;
    cache->inner = standard.xCreate(page_bytes, extra_bytes, is_purgeable);
    if (cache->inner) return cache;
    free(cache);
    return NULL;
}

static void destroy(sqlite3_pcache *cache) {
    standard.xDestroy(cache->inner);
    free(cache);
}

static sqlite3_pcache_page *fetch(sqlite3_pcache *cache, unsigned key, int creates) {
    if (creates && key > cache->bound) cache->bound = key;
    return standard.xFetch(cache->inner, key, creates);
}

static void rekey(sqlite3_pcache *cache, sqlite3_pcache_page *page, unsigned old_key, unsigned new_key) {
    if (old_key > cache->bound) cache->above_count--;
    if (new_key > cache->bound) cache->above_count++;
    standard.xRekey(cache->inner, page, old_key, new_key);
}

/// Removes the pages whose key is at least `limit`.
static void truncate_from(sqlite3_pcache *cache, unsigned limit) {
    if (limit > cache->bound && cache->above_count == 0) return;
    standard.xTruncate(cache->inner, limit);
    cache->bound = limit - 1;
    cache->above_count = 0;
}

static void set_size(sqlite3_pcache *cache, int count) { standard.xCachesize(cache->inner, count); }

static int page_count(sqlite3_pcache *cache) { return standard.xPagecount(cache->inner); }

static void unpin(sqlite3_pcache *cache, sqlite3_pcache_page *page, int discards) {
    standard.xUnpin(cache->inner, page, discards);
}

static void shrink(sqlite3_pcache *cache) { standard.xShrink(cache->inner); }

/// The cache can be replaced only before SQLite is first used.
__attribute__((constructor)) static void wrap_page_cache(void) {
    if (sqlite3_config(SQLITE_CONFIG_GETPCACHE2, &standard) != SQLITE_OK) return;
    sqlite3_pcache_methods2 methods = standard;
    methods.xCreate = create;
    methods.xCachesize = set_size;
    methods.xPagecount = page_count;
    methods.xFetch = fetch;
    methods.xUnpin = unpin;
    methods.xRekey = rekey;
    methods.xTruncate = truncate_from;
    methods.xDestroy = destroy;
    methods.xShrink = shrink;
    sqlite3_config(SQLITE_CONFIG_PCACHE2, &methods);
}
