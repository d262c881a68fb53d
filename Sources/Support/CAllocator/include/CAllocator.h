#pragma once

/// The options that jemalloc reads when the process starts. Other allocators ignore them.
extern const char *malloc_conf;
