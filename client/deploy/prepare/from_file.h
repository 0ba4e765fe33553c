/* from_file - takes the settings of flylight.toml or x-flylight that have the table's own keys. */
#ifndef FLY_CLIENT_DEPLOY_PREPARE_FROM_FILE_H
#define FLY_CLIENT_DEPLOY_PREPARE_FROM_FILE_H

#include "client/deploy/prepare/deploy.h"

/* `settings` has the form of a record's options (client/deploy/kept/record.h), and may be NULL.
 * `places` says where each is written. The request and the kept options take precedence, and the
 * array `notes` gets a sentence for each setting that they override. */
void deploy_take_file_settings(struct deploy *d, json_t *settings, const json_t *places,
                               json_t *notes);
/* Before that, for flylight.toml: replaces each setting that is invalid, or that does not fit the
 * program, with a note. Released versions deployed such a file, because they ignored these keys. */
void deploy_drop_unfit_settings(struct deploy *d);

#endif
