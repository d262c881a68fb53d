// One set of kernels per instruction set, and the choice between them at run time. The kernels are in kernel_body.h.
#include "CTensorKernels.h"

#define SUM_LANES 16

// How many of the rows that are left go into the next tile. The last two tiles share theirs: 16 rows as 8 + 8 use the
// registers better than 12 + 4.
static inline __attribute__((always_inline)) size_t block_height(size_t left, size_t tile_rows) {
    return left <= tile_rows ? left : left < 2 * tile_rows ? (left + 1) / 2 : tile_rows;
}

#define SUFFIX portable
#define VARIANT_NAME "portable"
#define ATTRIBUTES
#define LANES 4
#define TILE_VECTORS 2
#define TILE_ROWS 6
#include "kernel_body.h"

#if defined(__x86_64__)

#define SUFFIX avx2
#define VARIANT_NAME "AVX2"
#define ATTRIBUTES __attribute__((target("avx2,fma")))
#define LANES 8
#define TILE_VECTORS 2
#define TILE_ROWS 6
#include "kernel_body.h"

#define SUFFIX avx512
#define VARIANT_NAME "AVX-512"
#define ATTRIBUTES __attribute__((target("avx512f,avx512vl,avx512dq,avx512bw,avx2,fma")))
#define LANES 16
#define TILE_VECTORS 2
#define TILE_ROWS 12
#include "kernel_body.h"

#elif defined(__aarch64__)

// NEON is part of every 64-bit ARM; only the shape of the tile differs from the portable variant: 32 registers, not 16.
#define SUFFIX neon
#define VARIANT_NAME "NEON"
#define ATTRIBUTES
#define LANES 4
#define TILE_VECTORS 4
#define TILE_ROWS 6
#include "kernel_body.h"

#endif

const mneme_kernels *mneme_kernels_at(size_t index) {
    const mneme_kernels *found[3];
    size_t count = 0;
#if defined(__x86_64__)
    __builtin_cpu_init();
    if (__builtin_cpu_supports("avx512f") && __builtin_cpu_supports("avx512vl") && __builtin_cpu_supports("avx512dq")
        && __builtin_cpu_supports("avx512bw"))
        found[count++] = &kernels_avx512;
    if (__builtin_cpu_supports("avx2") && __builtin_cpu_supports("fma")) found[count++] = &kernels_avx2;
#elif defined(__aarch64__)
    found[count++] = &kernels_neon;
#endif
    found[count++] = &kernels_portable;
    return index < count ? found[index] : NULL;
}

void mneme_pack_weights(const float *weights, size_t outputs, size_t inputs, float *packed) {
    for (size_t first = 0; first < outputs; first += MNEME_PANEL_WIDTH)
        for (size_t input = 0; input < inputs; input++)
            for (size_t output = first; output < first + MNEME_PANEL_WIDTH; output++)
                *packed++ = weights[output * inputs + input];
}

size_t mneme_attention_scratch_count(size_t tokens) {
    // The keys and the values of one head, and the scores of the widest tile of any variant.
    return tokens * (2 * MNEME_HEAD_WIDTH_MAX + MNEME_PANEL_WIDTH);
}

#include "integer_variants.h"
