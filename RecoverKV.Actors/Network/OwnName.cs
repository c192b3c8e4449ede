using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Text;

namespace RecoverKV.Actors.Network;

/// <summary>Resolves the machine's own name. On Unix, <see cref="Dns"/> adds the addresses of all interfaces to those
/// of that name, so the C library is asked instead.</summary>
internal static class OwnName
{
    /// <summary>The addresses in the system's order. The call blocks.</summary>
    /// <exception cref="SocketException">The name does not resolve.</exception>
    public static IPAddress[] Resolve(string host)
    {
        if (OperatingSystem.IsWindows()) return Dns.GetHostAddresses(host);
        if (GetAddressInfo(Encoding.UTF8.GetBytes(host + '\0'), 0, default, out var list) != 0)
            throw new SocketException((int)SocketError.HostNotFound);
        List<IPAddress> found = [];
        for (var next = list; next != 0;)
        {
            var entry = Marshal.PtrToStructure<AddressInfo>(next);
            var bytes = new byte[entry.Length];
            Marshal.Copy(OperatingSystem.IsLinux() ? entry.LinuxAddress : entry.BsdAddress, bytes, 0, bytes.Length);
            // A sockaddr_in, or a sockaddr_in6 with its scope.
            if (bytes.Length == 16) found.Add(new(bytes.AsSpan(4, 4)));
            else if (bytes.Length == 28) found.Add(new(bytes.AsSpan(8, 16), BitConverter.ToUInt32(bytes, 24)));
            next = entry.Next;
        }

        FreeAddressInfo(list);
        return [.. found.Distinct()];
    }

    [DllImport("libc", EntryPoint = "getaddrinfo")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int GetAddressInfo(byte[] name, nint service, in AddressInfo hints, out nint list);

    [DllImport("libc", EntryPoint = "freeaddrinfo")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern void FreeAddressInfo(nint list);

    // struct addrinfo. Linux has ai_addr before ai_canonname, and macOS after it.
    [StructLayout(LayoutKind.Sequential)]
    private readonly struct AddressInfo
    {
        public readonly int Flags, Family, SocketType, Protocol, Length;
        public readonly nint LinuxAddress, BsdAddress, Next;
    }
}
