// PostgreSQL's client library (Debian libpq-dev). Only mneme-index links it.
#pragma once
#include <libpq-fe.h>
