/*
 * used_files - collects the files that a Compose project reads, mounts or builds from, so that its
 * release can keep them. Other files of the directory never leave the machine. Neither do a
 * build's context and the unused variables of .env, unless the user has uploaded them.
 */
#ifndef FLY_CLIENT_DEPLOY_COMPOSE_USED_FILES_H
#define FLY_CLIENT_DEPLOY_COMPOSE_USED_FILES_H

#include "client/deploy/compose/stack.h"

/* A record as in client/lib/app_source.h, which the caller owns. It has all files or none. Call it
 * after sources_pack. `source` is the directory that is deployed. */
json_t *used_files_collect(const struct stack *stack, const char *source, bool is_upload);

#endif
