#include "proto/model/git_source.h"

#include <string.h>

#include "proto/model/credential_target.h"

enum { URL_MAX = 1000, BRANCH_MAX = 255, DELETE = 0x7f };

static bool is_one_word(const char *text)
{
    for (const unsigned char *at = (const unsigned char *)text; *at != '\0'; at++) {
        if (*at <= ' ' || *at == DELETE) {
            return false;
        }
    }
    return text[0] != '\0';
}

bool git_url_is_public(const char *url)
{
    static const char scheme[] = "https://";

    if (strncmp(url, scheme, sizeof scheme - 1) != 0) {
        return false;
    }
    const char *host = url + sizeof scheme - 1;
    return is_one_word(host) && strlen(url) <= URL_MAX && strchr("-/", host[0]) == NULL &&
           strcspn(host, "@") >= strcspn(host, "/");
}

bool git_url_is_allowed(const char *url)
{
    struct credential_target address;

    return git_url_is_public(url) ||
           (credential_target_parse(url, &address, NULL) == FLY_OK &&
            address.kind == CREDENTIAL_DEPLOY_KEY && credential_target_has_path(&address));
}

bool git_commit_ok(const char *hash)
{
    enum { SHA1_DIGITS = 40, SHA256_DIGITS = GIT_COMMIT_SIZE - 1 };
    const size_t digits = strspn(hash, "0123456789abcdef");

    return hash[digits] == '\0' && (digits == SHA1_DIGITS || digits == SHA256_DIGITS);
}

bool git_branch_ok(const char *branch)
{
    return is_one_word(branch) && strlen(branch) <= BRANCH_MAX && branch[0] != '-' &&
           strpbrk(branch, "~^:?*[\\") == NULL && strstr(branch, "..") == NULL;
}
