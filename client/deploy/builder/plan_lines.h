/* plan_lines - shows an app's install and build steps in `deploy --plan`. */
#ifndef FLY_CLIENT_DEPLOY_BUILDER_PLAN_LINES_H
#define FLY_CLIENT_DEPLOY_BUILDER_PLAN_LINES_H

#include "client/source/detect/app.h"

void plan_lines_put_steps(const struct app *app);

#endif
