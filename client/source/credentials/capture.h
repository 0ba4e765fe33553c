/*
 * capture - runs a program that needs a secret, and keeps its messages from the user until they
 * have been examined.
 */
#ifndef FLY_CLIENT_SOURCE_CREDENTIALS_CAPTURE_H
#define FLY_CLIENT_SOURCE_CREDENTIALS_CAPTURE_H

#include <stdbool.h>
#include <stdint.h>

enum { CAPTURE_MISSING = -1, CAPTURE_STOPPED = -2, CAPTURE_TEXT_SIZE = 16 << 10 };

struct capture {
    const char *input;  /* NULL: none */
    int output;         /* 0: stdout goes into `text` */
    int64_t timeout_ms; /* 0: none */
    char text[CAPTURE_TEXT_SIZE];
    char errors[CAPTURE_TEXT_SIZE];
};

/* Returns the exit code, CAPTURE_MISSING, or CAPTURE_STOPPED after the timeout or an interrupt. */
int capture_program(const char *const *argv, struct capture *capture);
/* Overwrites each occurrence of the secret with asterisks. */
void capture_scrub(char *text, const char *secret);

/* A file in memory, which this process's children can open by its path until it is closed. */
struct secret_file {
    int fd;
    char path[64];
};

__attribute__((format(printf, 2, 3))) void secret_file_open(struct secret_file *file,
                                                            const char *format, ...);
void secret_file_close(struct secret_file *file);

#endif
