/*
 * small_file - a text that a person keeps in a file: settings, a certificate, a token.
 *
 * Read whole, once. Shell.
 */
#ifndef FLY_BASE_SMALL_FILE_H
#define FLY_BASE_SMALL_FILE_H

#include <stddef.h>

#include "proto/base/status.h"

/* Who may not use the file at all, by the bits of its mode. */
enum small_file_secret {
    SMALL_FILE_PUBLIC = 0,
    SMALL_FILE_GROUP = 07, /* its owner's, or a group's */
    SMALL_FILE_OWNER = 077,
};

/* The file's text as UTF-8 (fly_text_decode) with a NUL after it. A pipe, such as the shell's
 * <(pass show fly), is waited for if somebody writes to it. NOT_FOUND, PERMISSION_DENIED: the
 * system's word; FAILED_PRECONDITION: not a file, or `secret` and others may use it;
 * INVALID_ARGUMENT: empty, `max` bytes or more, or a NUL in it. *out is wiped then. */
enum fly_status small_file_read(const char *path, enum small_file_secret secret, char *out,
                                size_t max, struct fly_error *error);
/* The same of the standard input, whatever kind of file that is. */
enum fly_status small_file_read_stdin(char *out, size_t max, struct fly_error *error);
/* As small_file_read, of certificates or a key: only their blocks of PEM, whatever stands around
 * them. INVALID_ARGUMENT too if there are none. */
enum fly_status small_file_read_pem(const char *path, enum small_file_secret secret, char *out,
                                    size_t max, struct fly_error *error);

#endif
