/* site_secrets - finds the files that a static site must not serve, although they are not hidden.
 */
#ifndef FLY_CLIENT_WORKLOAD_SITE_SECRETS_H
#define FLY_CLIENT_WORKLOAD_SITE_SECRETS_H

#include "client/source/files/context.h"
#include "client/workload/variables.h"

/* Excludes from `site` the app's configuration file, files of environment variables (also those
 * that supplied `variables`), private keys, credentials, database dumps, backup copies of server
 * code, and links to hidden files. `source` is the loaded context of the app's directory, and is
 * `site` itself unless the site was built. There, a Staticfile keeps all files, and an ignore
 * file's line "!PATH" keeps one. `notes` gets sentences about the excluded files. */
void site_secrets_withhold(struct context *site, const struct context *source,
                           const struct variables *variables, json_t *notes);
/* Excludes from the build context of a generated image the files of environment variables, private
 * keys and credentials, also hidden ones. An ignore file's line "!PATH" keeps one. */
void site_secrets_withhold_from_image(struct context *context, const struct variables *variables,
                                      json_t *notes);

#endif
