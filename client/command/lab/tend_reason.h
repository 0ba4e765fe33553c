/*
 * tend_reason - the file in which a command of tend tells users why it has failed. Shell.
 *
 * Its output is not for them, because a tool that fails often prints its password.
 */
#ifndef FLY_CLIENT_COMMAND_LAB_TEND_REASON_H
#define FLY_CLIENT_COMMAND_LAB_TEND_REASON_H

#include "client/lib/scratch.h"
#include "proto/model/placement.h"

#define TEND_REASON_VARIABLE "FLY_REASON_FILE"

enum { TEND_REASON_PATH_SIZE = SCRATCH_PATH_SIZE + 32 };

/* The path of a file in this scratch folder. The command creates the file. Returns `out`. */
const char *tend_reason_path(const char *folder, size_t number,
                             char out[static TEND_REASON_PATH_SIZE]);
/* "exit code 1: the file's text", or only `why`. */
void tend_reason_note(const char *path, const char *why, char out[static FLY_NOTE_SIZE]);

#endif
