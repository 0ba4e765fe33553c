# An HTTP server for tests of a host's shutdown. It records what happens to it in /data/events.
# Perl is the one interpreter of a bare Debian.
#
#   /slow     answers after SLOW_S seconds, with the answer of the linked VM `db` if the variable LINKED is set
#   /events   the recorded events
#   /caller   the caller's address
#
# After SIGUSR1 or SIGTERM it takes STOP_S seconds to exit.
use strict;
use IO::Socket::INET;

sub record {
    open(my $file, '>>', '/data/events') or die "/data/events: $!";
    print $file "@_ ";
}

sub slow {
    record('request');
    sleep $ENV{SLOW_S};
    my $answer = 'finished';
    if ($ENV{LINKED}) {
        my $db = IO::Socket::INET->new('db:8080') or return "db: $!";
        print $db "GET / HTTP/1.0\r\n\r\n";
        $answer .= ', db ' . (<$db>)[-1];
    }
    record('response');
    return $answer;
}

my %routes = (
    '/slow' => \&slow,
    '/events' => sub { `cat /data/events` },
    '/caller' => sub { $_[0]->peerhost },
);
$SIG{CHLD} = 'IGNORE';
$SIG{USR1} = $SIG{TERM} = sub { record($_[0]); sleep $ENV{STOP_S}; record('exit'); exit };
record('start');
my $server = IO::Socket::INET->new(LocalPort => 8080, Listen => 16, ReuseAddr => 1) or die "listen: $!";
while (1) {
    my $client = $server->accept or next;
    next if fork;
    $SIG{USR1} = $SIG{TERM} = 'DEFAULT';
    my (undef, $path) = split ' ', <$client>;
    1 while <$client> =~ /\S/;
    my $body = $routes{$path} ? $routes{$path}->($client) : 'ok';
    print $client "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: " . length($body) . "\r\n\r\n$body";
    exit;
}
