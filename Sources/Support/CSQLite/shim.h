// SQLite with FTS5 (Debian libsqlite3-dev). Wraps what Swift cannot import: macros with casts and variadic functions.
#pragma once
#include <sqlite3.h>

#if SQLITE_VERSION_NUMBER < 3037002
#error "Mneme needs SQLite 3.37.2 or later: in earlier versions, rolling back a savepoint can corrupt the database"
#endif

static inline sqlite3_destructor_type mneme_sqlite_transient(void) { return SQLITE_TRANSIENT; }
static inline sqlite3_destructor_type mneme_sqlite_static(void) { return SQLITE_STATIC; }

// Whether closing the last connection copies the write-ahead file into the database.
static inline int mneme_sqlite_set_checkpoint_on_close(sqlite3 *database, int is_on) {
    return sqlite3_db_config(database, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, is_on ? 0 : 1, (int *)0);
}

// What FTS5 offers to functions of our own; NULL when this SQLite has no FTS5.
static inline fts5_api *mneme_sqlite_fts5(sqlite3 *database) {
    fts5_api *api = 0;
    sqlite3_stmt *statement = 0;
    if (sqlite3_prepare_v2(database, "SELECT fts5(?1)", -1, &statement, 0) == SQLITE_OK) {
        sqlite3_bind_pointer(statement, 1, (void *)&api, "fts5_api_ptr", 0);
        sqlite3_step(statement);
    }
    sqlite3_finalize(statement);
    return api;
}
