using System.Security.Cryptography.X509Certificates;

namespace RecoverKV.Client.Network;

/// <summary>Makes a private key that was read from PEM usable for TLS. Thread-safe.</summary>
/// <remarks>Such a key exists only in the memory of this process, and the TLS implementation of Windows refuses it.
/// A key imported from PKCS#12 goes into the user's key store, and is deleted there when its certificate is disposed.
/// A client reads its files for every connection, so each certificate is imported once and kept until the process
/// exits.</remarks>
internal static class TlsKeys
{
    private static readonly Lock Gate = new();
    private static readonly Dictionary<string, X509Certificate2> Imported = [];

    /// <summary>Returns the certificate in a form that this system's TLS accepts. Do not dispose the result.</summary>
    internal static X509Certificate2 Usable(X509Certificate2 withKey) =>
        OperatingSystem.IsWindows() ? Import(withKey) : withKey;

    /// <summary>Returns a shared copy of the certificate whose key was imported from PKCS#12.</summary>
    internal static X509Certificate2 Import(X509Certificate2 withKey)
    {
        var id = Convert.ToBase64String(withKey.RawDataMemory.Span);
        lock (Gate)
        {
            if (Imported.TryGetValue(id, out var known)) return known;
            var copy = X509CertificateLoader.LoadPkcs12(withKey.Export(X509ContentType.Pkcs12), password: null);
            AppDomain.CurrentDomain.ProcessExit += (_, _) => copy.Dispose();
            return Imported[id] = copy;
        }
    }
}
