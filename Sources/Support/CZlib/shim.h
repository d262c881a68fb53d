// DEFLATE and CRC-32, for reading ZIP archives (Debian zlib1g-dev).
#pragma once
#include <zlib.h>
