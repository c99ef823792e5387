package PVE::Storage::Plugin;

# A stand-in for the parts of Proxmox's base class that the plugin uses.

use 5.036;

use List::Util qw(first);

our @SHARED_STORAGE;

sub find_free_diskname ($class, $storeid, $scfg, $vmid, @) {
    my %taken = map { $_->{volid} =~ /-disk-(\d+)\z/ ? ($1 => 1) : () } $class->list_images($storeid, $scfg, $vmid)->@*;
    return "vm-$vmid-disk-" . first { !$taken{$_} } 0 .. keys %taken;
}

1;
