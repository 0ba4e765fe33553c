/* flyrpc apps remote - the git remote to which a push deploys an app. */
#include <stdio.h>
#include <string.h>

#include "client/apps/app_argument.h"
#include "client/apps/app_dashboard.h"
#include "client/cli/arguments.h"
#include "client/cli/print.h"
#include "client/command/apps/app_commands.h"
#include "client/lib/output/shape.h"
#include "proto/auth/token_chain.h"
#include "proto/base/id.h"

#define SCOPES "regions,launch,run,exec,read,destroy"

static void put_steps(const struct command *command, const struct app_dashboard *dashboard,
                      const char *url)
{
    struct token_claims claims = {.subject = "USER"};

    (void)token_claims_peek(command->settings.token, &claims);
    (void)printf("In the app's repository, run:\n"
                 "  git remote add flylight %s\n"
                 "  git push flylight main\n"
                 "git takes any user name. The password is a token, which this command creates:\n"
                 "  flyrpc token create --subject %s --scope " SCOPES " --ttl 90d\n",
                 url, claims.subject);
    if (!dashboard->has_domain && strncmp(url, "https://", strlen("https://")) == 0) {
        (void)printf("If git rejects the certificate, trust the cluster's CA for this remote:\n"
                     "  git config http.%s/.sslCAInfo %s\n",
                     dashboard->url,
                     command->settings.ca[0] == '/' ? command->settings.ca : "/PATH/TO/tls-ca.pem");
    }
    (void)printf("Without flyrpc, \"Deploy with git\" at %s/deploy has these steps too.\n",
                 dashboard->url);
}

int apps_remote_main(int argc, char **argv)
{
    const struct command_spec spec = {
        .name = "flyrpc apps remote",
        .example = "shop",
        .args_doc = "APP",
        .app = &app_argument,
        .doc = "Shows how to deploy an app with git push.\v"
               "The app need not exist: the first push creates it.",
        .words_min = 1,
        .words_max = 1,
    };
    struct app_dashboard dashboard;
    struct command command;
    char url[APP_DASHBOARD_URL_SIZE + 2 * FLY_NAME_SIZE];

    command_begin(&command, &spec, argc, argv);
    const char *name = command_plain(command.words[0]);
    if (!fly_name_ok(name)) {
        command_usage("invalid app name '%.64s': use lower-case letters, digits and hyphens", name);
    }
    const int code = app_dashboard_find(&command, &dashboard);
    if (code != EXIT_DONE || dashboard.url[0] == '\0') {
        return command_end(&command, code != EXIT_DONE ? code : EXIT_ERROR);
    }
    (void)snprintf(url, sizeof url, "%s/git/%s.git", dashboard.url, name);
    if (command.json) {
        command_put_json(json_pack("{s:s,s:o}", "name", name, "url", shape_text(url)));
    } else {
        put_steps(&command, &dashboard, url);
    }
    return command_end(&command, EXIT_DONE);
}
