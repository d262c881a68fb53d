// A preload library that resolves the names below `.test` to 127.0.0.1, as slowly as a test wants.
//
//   NAME_SHIM_STATE=/run/names LD_PRELOAD=libNameShim.so server ...
//
// While that directory has a file with the looked-up name, `getaddrinfo` first sleeps for the milliseconds in that file,
// and adds a line to the file `delayed`. Other names go to the C library unchanged.
#pragma once
