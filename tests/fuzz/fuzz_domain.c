/* Bytes as a domain, as lego's output and as a certificate: nothing unsafe comes out. */
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "node/platform/domains/core/lego_output.h"
#include "node/platform/domains/core/provider.h"
#include "node/platform/net/proxy/certificate.h"
#include "proto/base/check.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static char text[LEGO_OUTPUT_SIZE];
    static struct certificate c;
    char *const secret[] = {"TOKEN=hunter2"};
    char *const env[] = {text};
    char name[DOMAIN_NAME_SIZE];
    char message[DOMAIN_TEXT_SIZE];
    struct fly_error error;

    if (size >= sizeof text) {
        return 0;
    }
    memcpy(text, data, size);
    text[size] = '\0';
    if (domain_name_parse(text, name) == NULL) {
        const char *base = domain_base(name);
        FLY_CHECK(base[strspn(base, "abcdefghijklmnopqrstuvwxyz0123456789-.")] == '\0');
        FLY_CHECK(base[0] != '-' && domain_name_is_canonical(name));
    }
    lego_last_message(text, secret, 1, message, sizeof message);
    FLY_CHECK(strstr(message, "hunter2") == NULL && strchr(message, '\n') == NULL);
    if (provider_check_form("hetzner", env, 1) == NULL && provider_is_open("hetzner", env, 1)) {
        FLY_CHECK(strncmp(text, "HETZNER_API_KEY=", strlen("HETZNER_API_KEY=")) == 0);
    }
    if (certificate_read(text, text, "example.org", &c, &error) == FLY_OK) {
        FLY_CHECK(strstr(c.pem, "\n\n") == NULL); /* it would end the payload of a command */
    }
    return 0;
}
