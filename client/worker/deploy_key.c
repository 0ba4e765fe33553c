#include "client/worker/deploy_key.h"

#include <stdio.h>
#include <string.h>

#include "client/lib/scratch.h"
#include "client/source/credentials/capture.h"
#include "proto/base/small_file.h"

enum { TOOL_MS = 15000, SSH_PORT = 22 };

static struct capture tool;

static int run(const char *const *argv)
{
    tool = (struct capture){.timeout_ms = TOOL_MS};
    return capture_program(argv, &tool);
}

static enum fly_status refuse_missing(struct fly_error *error)
{
    return fly_error_set(error, FLY_FAILED_PRECONDITION,
                         "deploy keys need OpenSSH on the node: apt install openssh-client");
}

/* Omits the comment. False: the line has no public key. */
static bool copy_key(const char *line, char out[static CREDENTIAL_PUBLIC_KEY_MAX + 1])
{
    char fingerprint[CREDENTIAL_FINGERPRINT_SIZE];
    size_t size = strcspn(line, " \n");

    size += line[size] == ' ' ? 1 + strcspn(line + size + 1, " \r\n") : 0;
    return snprintf(out, CREDENTIAL_PUBLIC_KEY_MAX + 1, "%.*s", (int)size, line) <=
               CREDENTIAL_PUBLIC_KEY_MAX &&
           credential_key_fingerprint(out, fingerprint);
}

enum fly_status deploy_key_generate(char secret[static CREDENTIAL_SECRET_MAX + 1],
                                    struct fly_error *error)
{
    char directory[SCRATCH_PATH_SIZE];
    char path[SCRATCH_PATH_SIZE + 8];
    const char *const argv[] = {"ssh-keygen", "-q", "-t", "ed25519", "-N", "",
                                "-C",         "",   "-f", path,      NULL};

    if (!scratch_folder(directory)) {
        return fly_error_set(error, FLY_ABORTED, "the node cannot create a temporary directory");
    }
    (void)snprintf(path, sizeof path, "%s/key", directory);
    const int code = run(argv);
    const enum fly_status status =
        code == CAPTURE_MISSING ? refuse_missing(error)
        : code != 0 ? fly_error_set(error, FLY_ABORTED, "ssh-keygen failed: %.200s", tool.errors)
                    : small_file_read(path, SMALL_FILE_OWNER, secret, CREDENTIAL_SECRET_MAX, error);
    scratch_remove(directory);
    return status;
}

enum fly_status deploy_key_public(const char *secret,
                                  char out[static CREDENTIAL_PUBLIC_KEY_MAX + 1],
                                  struct fly_error *error)
{
    struct secret_file file;

    secret_file_open(&file, "%s\n", secret);
    const int code =
        run((const char *const[]){"ssh-keygen", "-y", "-P", "", "-f", file.path, NULL});
    secret_file_close(&file);
    if (code == CAPTURE_MISSING) {
        return refuse_missing(error);
    }
    return code == 0 && copy_key(tool.text, out)
               ? FLY_OK
               : fly_error_set(error, FLY_INVALID_ARGUMENT,
                               "the private key is damaged or has a passphrase");
}

/* Each line of ssh-keyscan's output is "HOST TYPE BASE64". */
static bool choose_host_key(const char *type, const char *fingerprint,
                            char out[static CREDENTIAL_PUBLIC_KEY_MAX + 1])
{
    char found[CREDENTIAL_FINGERPRINT_SIZE];

    for (const char *line = tool.text; *line != '\0';) {
        const char *key = line + strcspn(line, " \n");
        if (line[0] != '#' && *key == ' ' && strncmp(key + 1, type, strlen(type)) == 0 &&
            copy_key(key + 1, out) && credential_key_fingerprint(out, found) &&
            (fingerprint[0] == '\0' || strcmp(fingerprint, found) == 0)) {
            return true;
        }
        line += strcspn(line, "\n");
        line += *line == '\n';
    }
    return false;
}

enum fly_status deploy_key_find_host(const struct credential_target *target, const char *wanted,
                                     char out[static CREDENTIAL_PUBLIC_KEY_MAX + 1],
                                     struct fly_error *error)
{
    char port[16];
    const char *const argv[] = {"ssh-keyscan", "-T", "10", "-t",         "ed25519,ecdsa,rsa",
                                "-p",          port, "--", target->host, NULL};

    if (copy_key(wanted, out)) {
        return FLY_OK;
    }
    (void)snprintf(port, sizeof port, "%u", target->port != 0 ? target->port : SSH_PORT);
    if (run(argv) == CAPTURE_MISSING) {
        return refuse_missing(error);
    }
    if (choose_host_key("ssh-ed25519", wanted, out) || choose_host_key("ecdsa", wanted, out) ||
        choose_host_key("", wanted, out)) {
        return FLY_OK;
    }
    return choose_host_key("", "", out)
               ? fly_error_set(error, FLY_FAILED_PRECONDITION,
                               "%.100s has no host key with that fingerprint", target->host)
               : fly_error_set(error, FLY_FAILED_PRECONDITION,
                               "no SSH server answers on port %s of %.100s, so its host key is "
                               "unknown: check the address, or give the whole host key",
                               port, target->host);
}
