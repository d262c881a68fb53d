// The product in 8-bit integers: its packed weights, a variant per instruction set, and the choice between them at run
// time. The end of tensor_kernels.c, whose float variants it builds on; the product itself is in integer_body.h.
#include <stdint.h>

// What turns a row's levels back into its values.
typedef struct row_range {
    float origin, step;
} row_range;

// The head of a panel. Its weights follow as [inputs / 4][panel width][4] bytes.
typedef struct panel_terms {
    // What one unit of a column's weights is worth.
    float scales[MNEME_PANEL_WIDTH];
    // The sum of a column's weights, in units.
    float totals[MNEME_PANEL_WIDTH];
} panel_terms;

typedef int four_levels __attribute__((may_alias));

size_t mneme_rounded_byte_count(size_t outputs, size_t inputs) {
    return outputs / MNEME_PANEL_WIDTH * sizeof(panel_terms) + outputs * inputs;
}

size_t mneme_levels_byte_count(size_t rows, size_t inputs) { return rows * (sizeof(row_range) + inputs); }

// What the inputs are multiplied by before the Hadamard transform. Without signs that look random, a row's mean would
// be gathered in one number, and the rotation would make an outlier where it is meant to spread them.
static const float rotation_signs[MNEME_ROTATION_WIDTH] = {
     1,  1, -1, -1,  1,  1,  1,  1,  1, -1, -1,  1, -1,  1,  1, -1, -1,  1, -1, -1, -1,  1, -1, -1,  1, -1, -1, -1,
     1, -1, -1, -1,  1,  1,  1,  1,  1, -1, -1, -1,  1,  1,  1,  1,  1,  1, -1,  1,  1, -1, -1,  1, -1, -1,  1,  1,
     1, -1,  1, -1, -1,  1,  1, -1,  1,  1,  1,  1, -1, -1,  1,  1, -1, -1, -1, -1,  1,  1,  1, -1,  1, -1, -1,  1,
     1, -1,  1,  1, -1,  1, -1, -1,  1,  1,  1, -1,  1,  1, -1,  1,  1,  1,  1, -1, -1, -1, -1, -1,  1,  1,  1,  1,
     1,  1,  1, -1, -1, -1, -1, -1, -1,  1,  1,  1,  1,  1,  1, -1,
};

// The four weights of one step.
typedef float four_weights __attribute__((ext_vector_type(4), aligned(4), may_alias));
typedef int8_t four_integers __attribute__((ext_vector_type(4), aligned(1), may_alias));

// What one unit of a column's integers is worth: as little as lets no sum overflow.
//
// A 16-bit sum takes the first two, or the last two, products of narrow_count / 2 steps. Levels are 0 to 255, so it
// stays within 255 * 128 if the positive weights in it add up to at most 128, and the negative ones too. That leaves
// finer weights than a bound on each single one would, because large weights seldom meet.
static float weight_unit(const float *weights, size_t inputs, int narrow_count) {
    const four_weights zero = 0.0f;
    four_weights largest = 1e-30f;
    for (size_t input = 0; input < inputs;) {
        four_weights above = zero, below = zero;
        for (int taken = 0; taken < narrow_count; taken += 2, input += 4) {
            four_weights four = *(const four_weights *)(weights + input);
            above += four > zero ? four : zero;
            below -= four < zero ? four : zero;
        }
        if (narrow_count > 1) above += above.yxwz, below += below.yxwz;
        largest = above > largest ? above : largest;
        largest = below > largest ? below : largest;
    }
    // Rounding may add half a unit to each weight.
    return __builtin_reduce_max(largest) / (float)(128 - (narrow_count + 1) / 2);
}

void mneme_round_weights(const mneme_integer_kernels *kernels, const float *weights, size_t outputs, size_t inputs,
                         void *packed) {
    float rotated[MNEME_INPUTS_MAX];
    for (size_t output = 0; output < outputs; output++, weights += inputs) {
        size_t column = output % MNEME_PANEL_WIDTH;
        panel_terms *terms = (panel_terms *)((char *)packed + mneme_rounded_byte_count(output - column, inputs));
        int8_t *integers = (int8_t *)(terms + 1) + 4 * column;
        kernels->rotate(weights, inputs, rotated);
        float unit = weight_unit(rotated, inputs, kernels->narrow_count);
        ints_portable totals = 0;
        for (size_t input = 0; input < inputs; input += 4) {
            // Adding 1.5 * 2^23 rounds to an integer and leaves it in the low bits. Unlike a conversion this is defined
            // for what is no number, which a damaged file may hold.
            four_weights shifted = *(const four_weights *)(rotated + input) / unit + 12582912.0f;
            four_integers four = __builtin_convertvector((ints_portable)shifted, four_integers);
            *(four_integers *)(integers + input * MNEME_PANEL_WIDTH) = four;
            totals += __builtin_convertvector(four, ints_portable);
        }
        // The rotation has stretched both weights and inputs.
        terms->scales[column] = unit / MNEME_ROTATION_WIDTH;
        terms->totals[column] = (float)__builtin_reduce_add(totals);
    }
}

#if defined(__x86_64__)
#include <cpuid.h>
#include <immintrin.h>

// Widening a sum costs as much as making its products, so this one widens a quarter as often as the next.
#define SUFFIX avx2_coarse
#define FLOATS avx2
#define VARIANT_NAME "AVX2"
#define ATTRIBUTES __attribute__((target("avx2,fma")))
#define LANES 8
#define TILE_VECTORS 2
#define TILE_ROWS 4
#define LEVEL_MIN 0
#define NARROW_COUNT 8
#include "integer_body.h"

#define SUFFIX avx2
#define FLOATS avx2
#define VARIANT_NAME "AVX2"
#define ATTRIBUTES __attribute__((target("avx2,fma")))
#define LANES 8
#define TILE_VECTORS 2
#define TILE_ROWS 4
#define LEVEL_MIN 0
#define NARROW_COUNT 2
#define COARSER &integer_kernels_avx2_coarse
#include "integer_body.h"

// The same two with vectors twice as wide. Their results are the same in every bit.
#define SUFFIX avx512_bw_coarse
#define FLOATS avx512
#define VARIANT_NAME "AVX-512 BW"
#define ATTRIBUTES __attribute__((target("avx512f,avx512vl,avx512dq,avx512bw,avx2,fma")))
#define LANES 16
#define TILE_VECTORS 2
#define TILE_ROWS 6
#define LEVEL_MIN 0
#define NARROW_COUNT 8
#include "integer_body.h"

#define SUFFIX avx512_bw
#define FLOATS avx512
#define VARIANT_NAME "AVX-512 BW"
#define ATTRIBUTES __attribute__((target("avx512f,avx512vl,avx512dq,avx512bw,avx2,fma")))
#define LANES 16
#define TILE_VECTORS 2
#define TILE_ROWS 6
#define LEVEL_MIN 0
#define NARROW_COUNT 2
#define COARSER &integer_kernels_avx512_bw_coarse
#include "integer_body.h"

#define SUFFIX avx_vnni
#define FLOATS avx2
#define VARIANT_NAME "AVX-VNNI"
#define ATTRIBUTES __attribute__((target("avxvnni,avx2,fma")))
#define LANES 8
#define TILE_VECTORS 2
#define TILE_ROWS 6
#define LEVEL_MIN 0
#define DOT(sums, levels, weights) (ints) _mm256_dpbusd_avx_epi32((__m256i)sums, (__m256i)levels, (__m256i)weights)
#include "integer_body.h"

#define SUFFIX avx512_vnni
#define FLOATS avx512
#define VARIANT_NAME "AVX-512 VNNI"
#define ATTRIBUTES __attribute__((target("avx512vnni,avx512f,avx512vl,avx512dq,avx512bw,avx2,fma")))
#define LANES 16
#define TILE_VECTORS 2
#define TILE_ROWS 8
#define LEVEL_MIN 0
#define DOT(sums, levels, weights) (ints) _mm512_dpbusd_epi32((__m512i)sums, (__m512i)levels, (__m512i)weights)
#include "integer_body.h"

// Asked of the processor itself, because older compiler runtimes do not know this feature by name.
static int has_avx_vnni(void) {
    unsigned eax, ebx, ecx, edx;
    return __get_cpuid_count(7, 1, &eax, &ebx, &ecx, &edx) && (eax & bit_AVXVNNI);
}

#elif defined(__aarch64__) && defined(__linux__)
#include <arm_neon.h>
#include <sys/auxv.h>

#define SUFFIX neon
#define FLOATS neon
#define VARIANT_NAME "NEON"
#define ATTRIBUTES __attribute__((target("dotprod")))
#define LANES 4
#define TILE_VECTORS 4
#define TILE_ROWS 6
#define LEVEL_MIN (-128)
#define DOT(sums, levels, weights) (ints) vdotq_s32((int32x4_t)sums, (int8x16_t)levels, (int8x16_t)weights)
#include "integer_body.h"

#endif

// There is no portable variant: without an instruction that multiplies bytes, floats are faster.
const mneme_integer_kernels *mneme_integer_kernels_at(size_t index) {
    const mneme_integer_kernels *found[4];
    size_t count = 0;
#if defined(__x86_64__)
    const mneme_kernels *floats = mneme_kernels_at(0);
    if (floats == &kernels_avx512 && __builtin_cpu_supports("avx512vnni")) found[count++] = &integer_kernels_avx512_vnni;
    if (floats != &kernels_portable && has_avx_vnni()) found[count++] = &integer_kernels_avx_vnni;
    if (floats == &kernels_avx512) found[count++] = &integer_kernels_avx512_bw;
    if (floats != &kernels_portable) found[count++] = &integer_kernels_avx2;
#elif defined(__aarch64__) && defined(__linux__)
    if (getauxval(AT_HWCAP) & HWCAP_ASIMDDP) found[count++] = &integer_kernels_neon;
#endif
    return index < count ? found[index] : NULL;
}
