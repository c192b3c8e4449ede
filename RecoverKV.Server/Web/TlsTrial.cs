using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Network;
using RecoverKV.Client.Network;

namespace RecoverKV.Server.Web;

/// <summary>Tries a port's TLS without a connection.</summary>
internal static class TlsTrial
{
    /// <summary>Answers a client's first message. Only then does the system refuse a weak certificate.</summary>
    /// <exception cref="InvalidSettingsException">The port cannot serve with its certificate.</exception>
    public static void Serve(NodeCredentials port)
    {
        using var wire = new MemoryStream();
        Send(tls => tls.AuthenticateAsClient(port.Current.ClientOptions("localhost")));
        wire.Position = 0;
        Send(tls => tls.AuthenticateAsServer(port.Current.ServerOptions((_, _, _, _) => false)));

        void Send(Action<SslStream> handshake)
        {
            using var tls = new SslStream(wire, leaveInnerStreamOpen: true);
            try
            {
                handshake(tls);
            }
            catch (IOException)
            {
                // This side has sent its messages, and found no reply.
            }
            catch (Exception e) when (e is AuthenticationException or CryptographicException)
            {
                throw InvalidSettingsException.Of(
                    $"{port.Settings.Path}.certificate", SettingsReader.Quote(port.Settings.Certificate),
                    $"this system's TLS refuses it ({e.GetBaseException().Message.TrimEnd('.')}); issue it again "
                    + "with SHA-256, for a key of P-256 or of RSA with at least 2,048 bits");
            }
        }
    }

    /// <summary>Why the port rejects a client that sends the certificates of this file; null if it does not.</summary>
    public static string? WhyNotClient(NodeCredentials port, string file)
    {
        try
        {
            var sent = PemFile.Read(file, CredentialsFile.Certificate).Certificates();
            using var chain = new X509Chain();
            chain.ChainPolicy.ExtraStore.AddRange(sent.Skip(1).ToArray());
            return port.Settings.ChecksClients ? ServerTls.WhyNotClient(port, sent[0], chain) : null;
        }
        catch (BadCredentialsException e)
        {
            return e.Message;
        }
    }
}
