#include "proto/model/host/runtimes.h"

#include <stdio.h>
#include <string.h>

#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/base/start_script.h"
#include "proto/model/host/shell_commands.h"

enum { SCRIPT_SIZE = 4096 };

const char *const runtimes_programs[RUNTIMES_COUNT] = {"python3", "node", "npm",  "ruby",
                                                       "php",     "java", "perl", "go"};

static bool begins_with(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

static uint32_t bit_of(const char *program)
{
    for (size_t i = 0; i < RUNTIMES_COUNT; i++) {
        if (strcmp(program, runtimes_programs[i]) == 0) {
            return UINT32_C(1) << i;
        }
    }
    return 0;
}

/* The name of a program of the host; empty: the path leads elsewhere. */
static const char *host_program(const char *path)
{
    const char *slash = strrchr(path, '/');

    if (slash == NULL) {
        return path;
    }
    return begins_with(path, "/usr/") || begins_with(path, "/bin/") ? slash + 1 : "";
}

static uint32_t runtimes_of_program(const char *path)
{
    const char *name = host_program(path);

    if (strcmp(name, "python") == 0 || begins_with(name, "python3.")) {
        return bit_of("python3");
    }
    if (strcmp(name, "npm") == 0 || strcmp(name, "npx") == 0) {
        return bit_of("node") | bit_of("npm");
    }
    return bit_of(name);
}

static bool is_shell(const char *path)
{
    const char *name = host_program(path);

    return strcmp(name, "sh") == 0 || strcmp(name, "bash") == 0 || strcmp(name, "dash") == 0;
}

static bool read_file(const struct runtimes_files *files, const char *path,
                      char out[static SCRIPT_SIZE])
{
    const char *relative = begins_with(path, "/app/") ? path + strlen("/app/") : path;

    return relative[0] != '/' && files->read(files->user, relative, out, SCRIPT_SIZE);
}

/* Searches the directories that the start script puts before the host's. */
static bool read_program(const struct runtimes_files *files, const char *program,
                         char out[static SCRIPT_SIZE])
{
    static const char *const directories[] = {"node_modules/.bin", START_SCRIPT_PACKAGES "/bin",
                                              START_SCRIPT_TOOLS "/bin"};
    char path[2 * SHELL_WORD_SIZE];

    if (strchr(program, '/') != NULL) {
        return read_file(files, program, out);
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(directories); i++) {
        (void)snprintf(path, sizeof path, "%s/%s", directories[i], program);
        if (read_file(files, path, out)) {
            return true;
        }
    }
    return false;
}

/* Of "#!/usr/bin/env -S node --flag", that is "node". Empty: the file is no script. */
static void find_interpreter(const char *file, char out[static SHELL_WORD_SIZE])
{
    const char *at = begins_with(file, "#!") ? file + 2 : "";

    do {
        at += strspn(at, " \t");
        const size_t size = strcspn(at, " \t\r\n");
        (void)snprintf(out, SHELL_WORD_SIZE, "%.*s", (int)size, at);
        at += size;
    } while (strcmp(host_program(out), "env") == 0 || out[0] == '-' || strchr(out, '=') != NULL);
}

/* `script` receives the shell script that the command runs, or an empty string. */
static uint32_t runtimes_of_command(const struct shell_command *command,
                                    const struct runtimes_files *files,
                                    char script[static SCRIPT_SIZE])
{
    char program[SHELL_WORD_SIZE];
    bool has_script = false;

    if (read_program(files, command->program, script)) {
        find_interpreter(script, program);
        has_script = is_shell(program);
    } else {
        (void)fly_copy_string(program, sizeof program, command->program);
        has_script = is_shell(program) && read_file(files, command->argument, script);
    }
    if (!has_script) {
        script[0] = '\0';
    }
    return runtimes_of_program(program);
}

static uint32_t runtimes_of_commands(const struct shell_command *commands, size_t count,
                                     const struct runtimes_files *files)
{
    struct shell_command inner[SHELL_COMMANDS_MAX];
    char script[SCRIPT_SIZE];
    uint32_t set = 0;

    for (size_t i = 0; i < count; i++) {
        set |= runtimes_of_command(&commands[i], files, script);
        const size_t inner_count = shell_commands_find(script, inner);
        for (size_t k = 0; k < inner_count; k++) {
            set |= runtimes_of_command(&inner[k], files, script);
        }
    }
    return set;
}

/* A start script that installs packages names each installer with its function `need`. */
static uint32_t runtimes_of_installers(const char *script)
{
    return (strstr(script, " need npm ") != NULL ? runtimes_of_program("npm") : 0) |
           (strstr(script, " need pip3 ") != NULL ? bit_of("python3") : 0) |
           (strstr(script, " need go ") != NULL ? bit_of("go") : 0);
}

uint32_t runtimes_of_workload(const Fly__V1__Workload *w, const struct runtimes_files *files)
{
    struct shell_command commands[SHELL_COMMANDS_MAX];
    size_t size = 0;

    if (w->image != NULL || w->n_command == 0) {
        return 0;
    }
    if (w->n_command < 3 || !is_shell(w->command[0]) || strcmp(w->command[1], "-c") != 0) {
        (void)snprintf(commands[0].program, SHELL_WORD_SIZE, "%s", w->command[0]);
        (void)snprintf(commands[0].argument, SHELL_WORD_SIZE, "%s",
                       w->n_command > 1 ? w->command[1] : "");
        return runtimes_of_commands(commands, 1, files);
    }
    const char *script = w->command[2];
    const char *environment = start_script_environment(script, &size);
    const size_t count =
        shell_commands_find(environment != NULL ? environment + size : script, commands);
    return runtimes_of_commands(commands, count, files) |
           (environment != NULL ? runtimes_of_installers(script) : 0);
}

size_t runtimes_list(uint32_t set, char *out[static RUNTIMES_COUNT])
{
    size_t count = 0;

    for (size_t i = 0; i < RUNTIMES_COUNT; i++) {
        if ((set & UINT32_C(1) << i) != 0) {
            out[count++] = (char *)(uintptr_t)runtimes_programs[i];
        }
    }
    return count;
}
