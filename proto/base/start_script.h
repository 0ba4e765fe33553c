/*
 * start_script - the contract between the start script of a deployed directory and its host. Pure.
 *
 * The script copies the read-only /app to a writable working directory, once for each VM. If the VM
 * has volumes, the keeper provides a second view of both directories that contains no volume, and
 * the script deletes, copies and installs only there (decision 0032).
 */
#ifndef FLY_PROTO_BASE_START_SCRIPT_H
#define FLY_PROTO_BASE_START_SCRIPT_H

#include <stdbool.h>
#include <stddef.h>

#define START_SCRIPT_HOME "/data/flylight" /* the working directory is `app` in it */
#define START_SCRIPT_SOURCE_VIEW "/run/flysource"
#define START_SCRIPT_HOME_VIEW "/run/flycopy"
/* In START_SCRIPT_HOME: the files that existed when the script had installed the app. Each entry is
 * "SIZE SECONDS.FRACTION NAME" and a null byte, where the modification time has ten decimals. */
#define START_SCRIPT_INSTALLED "/bin/.installed"
/* Directories in the app's directory: Python's packages, and a package manager. */
#define START_SCRIPT_PACKAGES ".packages"
#define START_SCRIPT_TOOLS ".flylight-tools"
/* A host recognizes a start script, the third word of the command, by this prefix. */
#define START_SCRIPT_PREFIX "d=" START_SCRIPT_HOME "; "
/* Begins the script of a VM that builds. Since 0.14.0, its host grants the capabilities with which
 * the build changes to a user other than root. Any image gets those too. */
#define START_SCRIPT_BUILD START_SCRIPT_PREFIX "fly_build=1; "

/* The script up to its install steps, each of which begins with " && ". */
extern const char start_script_copy[];

/* `text` may be NULL. */
bool start_script_is(const char *text);
/* Clients before 0.13.0 wrote a copy step that erases volumes. Returns the text after that step,
 * to be appended to start_script_copy; NULL for any other script. */
const char *start_script_after_old_copy(const char *text);

/* The part of a start script that enters the working directory, sets the app's environment, and
 * then runs the script's arguments. It needs START_SCRIPT_PREFIX before it. NULL: there is none. */
const char *start_script_environment(const char *text, size_t *size);

/* Ignores a trailing slash of `path`. */
bool start_script_path_is(const char *path, const char *directory);
/* Whether `path` is inside `directory`, and is not the directory itself. */
bool start_script_path_below(const char *path, const char *directory);
/* Whether a volume at `path` would cover files that the script writes. */
bool start_script_reserves(const char *path);

#endif
