/*
 * print - what commands print: JSON, "key  value" lines, sizes, ages and VMs.
 */
#ifndef FLY_CLIENT_CLI_PRINT_H
#define FLY_CLIENT_CLI_PRINT_H

#include "client/cli/command.h"
#include "client/lib/moment/moment_text.h"
#include "proto/base/reservation.h"

/* Prints one JSON value and a newline on stdout, and frees it. NULL (no memory) ends the process.
 */
void command_put_json(json_t *value);
/* Prints an array, one element a line, and frees it. */
void command_put_json_lines(json_t *array);
/* The same of what is not held in one piece: each element with its index, then their number. */
void command_put_json_element(json_t *value, size_t index);
void command_end_json_elements(size_t count);

/* A picture older than this is shown with its age: three of the stream's heartbeats. */
enum { COMMAND_STALE_MS = 3000, COMMAND_AGE_TEXT = 32 };
/* "12 s", "3 min", "5 h", "2 d"; "ever" for what was never heard. */
void command_age_text(uint64_t age_ms, char out[static COMMAND_AGE_TEXT]);

/* "4 cores, 6 GB", or "shared CPU, 512 MB (24 MB reserved)" */
enum { COMMAND_SIZE_TEXT = 128 };
void command_size_text(uint32_t cores, uint64_t memory_bytes, struct reservation reservation,
                       char out[static COMMAND_SIZE_TEXT]);
/* "4", "0.25" or "shared" */
void command_cores_text(uint32_t cores, struct reservation reservation,
                        char out[static CORES_TEXT_SIZE]);
/* Prints a "key  value" line; the value is cleaned. */
void command_put_line(const char *key, const char *value);
/* A start or an end for stdout: moment_text in a terminal, and RFC 3339 in a pipe. Returns `out`.
 */
const char *command_time_text(int64_t ms, char out[static MOMENT_TEXT_SIZE]);
/* Prints a VM as such lines. */
void command_put_vm(const struct command *command, const Fly__V1__Vm *vm);
/* Prints a "name: note" line, cleaned. */
void command_put_note(const char *name, const char *note);
/* Says which volumes the VM has, as far as that can be told soon. */
void command_put_volumes(struct command *command, const Fly__V1__Vm *vm);
/* Where a browser on this machine finds the VM by its name, borrowed; NULL: nowhere. */
const char *command_place(const struct command *command, const Fly__V1__Vm *vm);
/* Prints the VM of a reply in the form that was asked for; a reply without one is an error. */
int command_show_vm(const struct command *command, const Fly__V1__Vm *vm);
/* The line made safe for a terminal and for JSON; valid until the next call. */
const char *command_show_log_line(const char *line, size_t *size);
/* Prints a line of a VM's log: on a terminal nothing in it is obeyed. */
void command_put_log_line(FILE *out, const char *line, size_t size);

#endif
