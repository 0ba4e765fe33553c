# service.pl - the program of every app in the model test. It uses no module, so an image needs only perl itself.
#
#   serve               answers HTTP on port 8080 with "APP/$WHO"; exits 1 at once if CRASH is set
#   dump                prints the variables, and the files below /m, as KIND NUL NAME NUL VALUE NUL
#   write PATH TEXT
#   delete PATH
my ($action, $path, $text) = @ARGV;

sub serve {
    exit 1 if $ENV{CRASH};
    $SIG{TERM} = sub { exit };
    $SIG{PIPE} = 'IGNORE';
    my ($inet, $stream, $sol_socket, $reuse_address) = (2, 1, 1, 2);
    socket(my $server, $inet, $stream, 0) or die $!;
    setsockopt($server, $sol_socket, $reuse_address, 1);
    bind($server, pack('S n N x8', $inet, 8080, 0)) && listen($server, 16) or die $!;
    while (1) {
        accept(my $client, $server) or next;
        sysread($client, my $request, 4096) or next;
        syswrite($client, "HTTP/1.0 200 OK\r\n\r\n$ENV{FLY_NAME}/$ENV{WHO}");
    }
}

sub dump_all {
    print "variable\0$_\0$ENV{$_}\0" for keys %ENV;
    my @paths = ('/m', 'version');
    while (my $each = pop @paths) {
        if (opendir(my $directory, $each)) {
            push @paths, map { "$each/$_" } grep { !/^\.\.?$/ } readdir $directory;
        } elsif (open(my $file, '<', $each)) {
            local $/;
            print "file\0$each\0", scalar(<$file>), "\0";
        }
    }
}

sub write_file {
    open(my $file, '>', $path) or die "$path: $!";
    print $file $text;
    close $file or die "$path: $!";
}

sub delete_file { unlink($path) or die "$path: $!" }

my %actions = (serve => \&serve, dump => \&dump_all, write => \&write_file, delete => \&delete_file);
$actions{$action}->();
