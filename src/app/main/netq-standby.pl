# Stands in for an idle daemon, in the same process (see src/base/platform/daemon/standby.ts). It holds the
# listening sockets without accepting, and executes the daemon again when a client connects or a file appears.
# It is Perl because every Debian system has it, and an empty Node.js program takes ten times the memory.
#
# Usage: perl netq-standby.pl <descriptor>[,...] <socket path> <idle marker> <file> <command>...
# Each of the three paths may be empty.
use strict;

my ($fds, $socket_path, $idle_marker, $wake_file, @command) = @ARGV;
my $HEARTBEAT_INTERVAL_S = 5;
my $poll_interval_s = $wake_file ? 1 : $HEARTBEAT_INTERVAL_S;
# From the kernel headers; identical on x86-64 and arm64. The Socket module is not on every system.
my ($AF_UNIX, $SOCK_DGRAM, $MSG_DONTWAIT) = (1, 2, 0x40);

# Like sd_notify(3). A failure is a lost datagram: the watchdog acts if it lasts.
sub notify {
	my $address = $ENV{NOTIFY_SOCKET} or return;
	$address =~ s/^@/\0/;
	socket(my $socket, $AF_UNIX, $SOCK_DGRAM, 0) or return;
	send($socket, "WATCHDOG=1\nSTATUS=$_[0]", $MSG_DONTWAIT, pack('S a*', $AF_UNIX, $address));
}

# The container's watchdog; see src/base/platform/daemon/sd-notify.ts.
sub write_heartbeat {
	my $path = $ENV{NETQ_HEARTBEAT_FILE} or return;
	open(my $file, '+<', $path) or return;
	print $file "idle $_[0]\n";
}

$SIG{TERM} = $SIG{INT} = sub { unlink $socket_path, $idle_marker; exit 0 };

my $descriptors = '';
vec($descriptors, $_, 1) = 1 for split /,/, $fds;
# Without its socket file the daemon cannot be reached, and must get to fail its own check.
for (my $polls = 0; !-e $wake_file && (!$socket_path || -S $socket_path); $polls++) {
	if ($polls * $poll_interval_s % $HEARTBEAT_INTERVAL_S == 0) {
		notify('Idle; resumes with the next request');
		write_heartbeat($polls);
	}
	last if select(my $readable = $descriptors, undef, undef, $poll_interval_s) > 0;
}

# Perl defers its handlers, so a signal that arrives just before exec would be lost.
$SIG{TERM} = $SIG{INT} = 'DEFAULT';
notify('');
exec { $command[0] } @command or die "cannot run $command[0]: $!\n";
