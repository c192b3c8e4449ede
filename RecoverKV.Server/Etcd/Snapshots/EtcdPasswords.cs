using System.Security.Cryptography;
using System.Text;
using RecoverKV.Actors.State;

namespace RecoverKV.Server.Etcd.Snapshots;

/// <summary>Creates a <see cref="BcryptHash"/>.</summary>
internal static class EtcdPasswords
{
    private const int EtcdsCost = 10;

    public static byte[] Hash(string password) =>
        Import(Encoding.ASCII.GetBytes(BCrypt.Net.BCrypt.HashPassword(password, EtcdsCost)));

    /// <summary>Empty if etcd's hash is not valid.</summary>
    public static byte[] Import(ReadOnlySpan<byte> stored)
    {
        byte[] hash = [.. stored, .. RandomNumberGenerator.GetBytes(BcryptHash.SecretLength)];
        return BcryptHash.IsValid(hash) ? hash : [];
    }
}
