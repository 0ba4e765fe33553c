/* argument - catches an argument of `flyrpc deploy` that would be mistaken for an image. */
#ifndef FLY_CLIENT_DEPLOY_PREPARE_ARGUMENT_H
#define FLY_CLIENT_DEPLOY_PREPARE_ARGUMENT_H

#include "client/deploy/prepare/deploy.h"

/* Turns a YAML file into --file, and refuses other text files and missing directories. For a name
 * that may be a mistyped directory, it asks or warns. False: the user has declined. */
bool deploy_argument_check(struct deploy *d);

#endif
