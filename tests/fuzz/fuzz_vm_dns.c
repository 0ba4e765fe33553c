/*
 * Bytes as a VM's DNS query, and as its host's resolv.conf and hosts file. A reply repeats the
 * question and fits every client's buffer.
 */
#include <string.h>

#include "node/platform/runtime/keeper/private_net/host_resolver.h"
#include "node/platform/runtime/keeper/private_net/link_names.h"
#include "proto/base/check.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void as_query(struct fly_bytes query)
{
    static const uint8_t records[HOST_RECORDS_SIZE];
    const struct dns_answer answer = {DNS_OK, {records, sizeof records}, 4};
    struct dns_question question;
    struct dns_question again;
    struct link_target target;
    uint8_t reply[DNS_REPLY_MAX];
    uint32_t address = 0;

    if (!dns_question_decode(query, &question)) {
        return;
    }
    FLY_CHECK(question.end <= query.size && strlen(question.name) < DNS_NAME_SIZE);
    FLY_CHECK(dns_name_encode(question.name, reply) == question.end - DNS_HEADER_SIZE - 4);
    (void)dns_reverse_parse(question.name, &address);
    FLY_CHECK(!link_target_parse(question.name, &target) || strlen(question.name) < LINK_NAME_SIZE);
    const size_t size = dns_reply_encode(query, &question, &answer, reply);
    FLY_CHECK(size > question.end && size <= DNS_REPLY_MAX);
    FLY_CHECK(!dns_question_decode((struct fly_bytes){reply, size}, &again));
    reply[2] &= 0x7f;
    FLY_CHECK(dns_question_decode((struct fly_bytes){reply, size}, &again));
    FLY_CHECK(strcmp(again.name, question.name) == 0 && again.type == question.type);
}

static void as_file(FILE *file)
{
    struct host_resolver host;
    struct host_records found;

    host_resolver_read(file, &host);
    FLY_CHECK(host.server_count >= 1 && host.server_count <= HOST_SERVERS_MAX);
    FLY_CHECK(strchr(host.search, '\n') == NULL && strchr(host.options, '\n') == NULL);
    FLY_CHECK(fseek(file, 0, SEEK_SET) == 0);
    (void)host_resolver_lookup(file, "nas", DNS_AAAA, &found);
    FLY_CHECK(found.size <= sizeof found.data && found.size % sizeof(struct in6_addr) == 0);
    FLY_CHECK(fseek(file, 0, SEEK_SET) == 0);
    const bool known = host_resolver_lookup(file, "9.2.0.192.in-addr.arpa", DNS_PTR, &found);
    FLY_CHECK(known == (found.size > 0));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    FILE *file = size > 0 ? fmemopen((void *)data, size, "r") : NULL;

    as_query((struct fly_bytes){data, size});
    if (file != NULL) {
        as_file(file);
        (void)fclose(file);
    }
    return 0;
}
