// Each control uses one feature of .NET, and no code of RecoverKV. One that passes on Linux and fails under Wine shows
// a gap of Wine.
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;

switch (args)
{
    case ["elliptic-curves"]:
        using (var key = ECDsa.Create(ECCurve.NamedCurves.nistP256)) key.ExportSubjectPublicKeyInfo();
        break;
    case ["pbkdf2"]:
        Rfc2898DeriveBytes.Pbkdf2("password", new byte[16], 1000, HashAlgorithmName.SHA256, 32);
        break;
    // Wine loses the peer's address if a connection arrives just as the thread that began the accept ends.
    case ["accept-on-ending-thread"]:
        await Parallel.ForAsync(0, 5000, async (_, cancellation) =>
        {
            using var listener = new TcpListener(IPAddress.Loopback, 0);
            using var client = new TcpClient(AddressFamily.InterNetwork);
            listener.Start();
            var begun = new TaskCompletionSource<Task<Socket>>(TaskCreationOptions.RunContinuationsAsynchronously);
            new Thread(() => begun.SetResult(listener.AcceptSocketAsync(cancellation).AsTask())).Start();
            var accepted = await begun.Task;
            await client.ConnectAsync((IPEndPoint)listener.LocalEndpoint, cancellation);
            (await accepted).Dispose();
        });
        break;
    default:
        throw new ArgumentException($"unknown control: {string.Join(' ', args)}");
}
