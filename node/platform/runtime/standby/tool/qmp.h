/*
 * qmp - commands for the group's qemu-storage-daemon (QEMU Machine Protocol, over the socket
 * `qmp`).
 */
#ifndef FLY_NODE_RUNTIME_STANDBY_TOOL_QMP_H
#define FLY_NODE_RUNTIME_STANDBY_TOOL_QMP_H

#include <jansson.h>
#include <stdbool.h>

enum { QMP_NAME_SIZE = 32 };

/* False: the daemon does not listen. */
bool qmp_connect(void);
/* The daemon serves one client at a time. */
void qmp_disconnect(void);
/* Takes `arguments` over, which may be NULL. Returns the result, which the next command frees, or
 * NULL if the daemon refuses. */
const json_t *qmp_try(const char *command, json_t *arguments);
/* The same, but a refusal ends the program. */
const json_t *qmp_run(const char *command, json_t *arguments);
/* The name of one of a volume's nodes or exports: "disk0". Valid for the next few calls. */
const char *qmp_name(const char *kind, size_t volume);
/* Removes the exports whose names begin with `kind`, and waits until they are gone. */
bool qmp_unexport(const char *kind);
bool qmp_has_export(const char *prefix);

#endif
