/*
 * first_test - whether an app's first release must answer GET / before it goes live.
 */
#ifndef FLY_CLIENT_DEPLOY_BUILDER_FIRST_TEST_H
#define FLY_CLIENT_DEPLOY_BUILDER_FIRST_TEST_H

#include "client/cli/command.h"
#include "client/source/detect/app.h"
#include "proto/model/cause.h"
#include "proto/model/first_answer.h"

/* `workload` is the main process, already with the HEALTHCHECK of its image. */
enum first_answer first_test_choose(const struct app *app, const Fly__V1__Workload *workload);
/* What the user can do about a failed test. */
const char *first_test_hint(Fly__V1__Cause cause, char out[static RPC_TEXT_SIZE]);

#endif
