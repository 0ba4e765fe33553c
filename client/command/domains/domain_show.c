#include "client/command/domains/domain_show.h"

#include "client/apps/app_argument.h"
#include "client/cli/arguments.h"
#include "client/cli/print.h"
#include "client/command/domains/domain_list.h"
#include "client/command/domains/domain_routes.h"

static int read_and_put(const struct command_spec *spec, int argc, char **argv, bool shows_one)
{
    struct command command;
    struct domain_list list = {.count = 0};
    struct failure failure = {0};
    struct domain_words words = {.app = ""};
    const char *app = words.app;
    int code = EXIT_DONE;

    command_begin(&command, spec, argc, argv);
    if (shows_one) {
        domain_words_take(&command, false, &words);
    } else if (command.word_count > 0) {
        app = command_plain(command.words[0]);
    }
    if (domain_list_read(&command, app, words.name, &list, &failure) != FLY_OK) {
        command_explain_old(&command, &failure);
        code = command_fail(&command, &failure);
    } else if (!shows_one) {
        domain_list_put(&command, &list);
    } else if (domain_list_page(&list, 0)->n_domains > 0) {
        domain_list_warn(&command, &list);
        domain_put_details(&command, domain_list_page(&list, 0));
    } else {
        code = command_fail_text(&command, "the edge reported success but returned no domain");
    }
    failure_fini(&failure);
    domain_list_fini(&list);
    return command_end(&command, code);
}

int domain_list_main(int argc, char **argv)
{
    const struct command_spec spec = {
        .name = "flyrpc domains list",
        .args_doc = "[APP]",
        .app = &app_argument_explicit,
        .doc = "Lists the domains of one app, or of all apps that you may change.",
        .words_max = 1,
    };

    return read_and_put(&spec, argc, argv, false);
}

int domain_show_main(int argc, char **argv)
{
    const struct command_spec spec = {
        .name = "flyrpc domains show",
        .args_doc = "[APP] DOMAIN",
        .app = &app_argument_explicit,
        .doc = "Shows a domain's certificate, its last error, and the edges that serve it.",
        .words_min = 1,
        .words_max = 2,
    };

    return read_and_put(&spec, argc, argv, true);
}
