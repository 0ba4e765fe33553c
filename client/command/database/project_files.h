/*
 * project_files - the Compose file that a database's release keeps (client/lib/app_source.h), and
 * its redeploy. The release is the only source of the image and the settings.
 *
 * Each function needs a database that database_open has read. Texts last until the process ends.
 * Functions that return an int return an exit code, and have shown any failure.
 */
#ifndef FLY_CLIENT_COMMAND_DATABASE_PROJECT_FILES_H
#define FLY_CLIENT_COMMAND_DATABASE_PROJECT_FILES_H

#include "client/command/database/database.h"
#include "client/deploy/request/request.h"

#define DATABASE_FILE "compose.yaml"
#define DATABASE_OVERRIDE_FILE "compose.override.yaml"

/* The one Compose file that describes the database. */
int database_file_read(const struct database *d, const char **text);
/* Opens the database itself, and prints that file. */
int database_file_print(struct command *command, const struct database_kind *kind,
                        const char *name);
/* Replaces the value `old` that follows `key`, such as "image: ". NULL: the text has that not
 * exactly once. */
const char *database_file_replace(const char *text, const char *key, const char *old,
                                  const char *new);
/* The database's file with another image. */
int database_file_with_image(const struct database *d, const char *image, const char **text);

/* Deploys the kept files, with `text` as the only Compose file unless it is NULL, and with the
 * request's own edits. A process can do this only once. */
int database_redeploy(const struct database *d, const char *text, struct deploy_request *request);

#endif
