/* program_translator - translates a directory, a repository or an image into the processes of an
 * app. */
#ifndef FLY_CLIENT_DEPLOY_PROGRAM_PROGRAM_TRANSLATOR_H
#define FLY_CLIENT_DEPLOY_PROGRAM_PROGRAM_TRANSLATOR_H

#include "client/deploy/prepare/deploy.h"

extern const struct deploy_translator program_translator;

#endif
