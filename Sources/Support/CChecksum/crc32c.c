// CRC32C, reflected polynomial 0x82F63B78 (RFC 3720 B.4). SSE4.2 or ARMv8 CRC at run time, slicing-by-8 otherwise.
#include "CChecksum.h"
#include <string.h>

static uint32_t table[8][256];

__attribute__((constructor)) static void fill_table(void) {
    for (uint32_t i = 0; i < 256; i++) {
        uint32_t value = i;
        for (int bit = 0; bit < 8; bit++) value = (value >> 1) ^ ((value & 1) ? 0x82F63B78u : 0);
        table[0][i] = value;
    }
    for (uint32_t i = 0; i < 256; i++)
        for (int slice = 1; slice < 8; slice++)
            table[slice][i] = (table[slice - 1][i] >> 8) ^ table[0][table[slice - 1][i] & 0xff];
}

uint32_t mneme_crc32c_portable(uint32_t crc, const void *data, size_t length) {
    const uint8_t *p = data;
    crc = ~crc;
    while (length >= 8) {
        uint32_t low = crc ^ ((uint32_t)p[0] | (uint32_t)p[1] << 8 | (uint32_t)p[2] << 16 | (uint32_t)p[3] << 24);
        crc = table[7][low & 0xff] ^ table[6][(low >> 8) & 0xff] ^ table[5][(low >> 16) & 0xff] ^ table[4][low >> 24]
            ^ table[3][p[4]] ^ table[2][p[5]] ^ table[1][p[6]] ^ table[0][p[7]];
        p += 8;
        length -= 8;
    }
    while (length-- > 0) crc = (crc >> 8) ^ table[0][(crc ^ *p++) & 0xff];
    return ~crc;
}

#if defined(__x86_64__)
// The instruction takes three cycles, but one can begin in each cycle, so three adjacent blocks are summed at once.
enum { BLOCK_BYTES = 256 };
/// What each byte of a CRC's state contributes after a block of zeros.
static uint32_t after_block[4][256];

__attribute__((constructor)) static void fill_after_block(void) {
    uint32_t value = 1u << 31;
    // One step moves the state's bit down by one, so a single sequence gives the results of all 32 bits.
    for (int step = 0; step < 8 * BLOCK_BYTES + 32; step++) {
        int bit = 31 - (step - 8 * BLOCK_BYTES);
        for (int byte = 0; bit < 32 && byte < 256; byte++)
            if (byte >> (bit % 8) & 1) after_block[bit / 8][byte] ^= value;
        value = (value >> 1) ^ ((value & 1) ? 0x82F63B78u : 0);
    }
}

static uint64_t skip_block(uint64_t value) {
    return after_block[0][value & 0xff] ^ after_block[1][(value >> 8) & 0xff] ^ after_block[2][(value >> 16) & 0xff]
        ^ after_block[3][value >> 24];
}

__attribute__((target("sse4.2"))) static uint32_t crc32c_hardware(uint32_t crc, const void *data, size_t length) {
    const uint8_t *p = data;
    uint64_t value = (uint32_t)~crc;
    for (; length >= 3 * BLOCK_BYTES; p += 3 * BLOCK_BYTES, length -= 3 * BLOCK_BYTES) {
        uint64_t sums[3] = {0, 0, 0};
        for (int offset = 0; offset < BLOCK_BYTES; offset += 8)
            for (int block = 0; block < 3; block++) {
                uint64_t word;
                memcpy(&word, p + block * BLOCK_BYTES + offset, 8);
                sums[block] = __builtin_ia32_crc32di(sums[block], word);
            }
        for (int block = 0; block < 3; block++) value = skip_block(value) ^ sums[block];
    }
    while (length >= 8) {
        uint64_t word;
        memcpy(&word, p, 8);
        value = __builtin_ia32_crc32di(value, word);
        p += 8;
        length -= 8;
    }
    uint32_t narrow = (uint32_t)value;
    while (length-- > 0) narrow = __builtin_ia32_crc32qi(narrow, *p++);
    return ~narrow;
}
static int hardware_available(void) { return __builtin_cpu_supports("sse4.2"); }
#elif defined(__aarch64__) && defined(__linux__)
#include <arm_acle.h>
#include <sys/auxv.h>
__attribute__((target("crc"))) static uint32_t crc32c_hardware(uint32_t crc, const void *data, size_t length) {
    const uint8_t *p = data;
    crc = ~crc;
    while (length >= 8) {
        uint64_t word;
        memcpy(&word, p, 8);
        crc = __crc32cd(crc, word);
        p += 8;
        length -= 8;
    }
    while (length-- > 0) crc = __crc32cb(crc, *p++);
    return ~crc;
}
static int hardware_available(void) { return (getauxval(AT_HWCAP) & HWCAP_CRC32) != 0; }
#else
static uint32_t crc32c_hardware(uint32_t crc, const void *data, size_t length) {
    return mneme_crc32c_portable(crc, data, length);
}
static int hardware_available(void) { return 0; }
#endif

uint32_t mneme_crc32c(uint32_t crc, const void *data, size_t length) {
    return hardware_available() ? crc32c_hardware(crc, data, length) : mneme_crc32c_portable(crc, data, length);
}
