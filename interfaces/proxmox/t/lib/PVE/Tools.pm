package PVE::Tools;

# Stand-ins for the functions of Proxmox's library that the plugin uses.

use 5.036;

use autodie qw(open close fork);
use File::Temp ();
use POSIX ();

# The options of each call, its `command`, and the seconds until the `alarm` of its caller.
our @CALLS;

# Added to the commands that have no time limit, to shorten their wait for an absent cluster.
our @IMPATIENCE;

sub file_get_contents ($path) {
    open my $file, '<', $path;
    my $content = do { local $/ = undef; <$file> };
    close $file;
    return $content;
}

sub file_set_contents ($path, $content) {
    open my $file, '>', $path;
    print {$file} $content;
    close $file;
    return;
}

# Returns the exit code. The lines that it passes on are tainted.
sub run_command ($command, %options) {
    my $alarm = alarm 0;
    alarm $alarm;
    push @CALLS, { %options, alarm => $alarm, command => "@$command" };
    $command = [@$command, @IMPATIENCE] if !$options{timeout};
    my %files = map { $_ => File::Temp->new } qw(outfunc errfunc);
    my $pid = fork;
    if (!$pid) {
        POSIX::dup2($options{input} =~ s/\A<&//r, 0) if $options{input};
        POSIX::dup2($options{output} ? $options{output} =~ s/\A>&//r : fileno $files{outfunc}, 1);
        POSIX::dup2(fileno $files{errfunc}, 2);
        alarm $options{timeout} if $options{timeout};
        eval { exec { $command->[0] } @$command } or print {*STDERR} "Cannot run @$command: $@$!\n";
        POSIX::_exit(127);
    }
    waitpid $pid, 0;
    die "command '@$command' failed: got timeout\n" if ($? & 127) == POSIX::SIGALRM;
    my $code = $? & 127 ? -1 : $? >> 8;
    for my $callback (grep { $options{$_} } keys %files) {
        $options{$callback}->($_) for split /\n/, file_get_contents($files{$callback}->filename);
    }
    return $code;
}

1;
