using System.Security.Claims;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;

namespace RecoverKV.Applications;

/// <summary>A web site with a login by cookie.</summary>
internal static class Site
{
    public static Task RunAsync(string contact, int port)
    {
        var builder = WebApplication.CreateBuilder();
        builder.Services.AddRecoverKv(contact, options => options.Deadline = TimeSpan.FromMinutes(1));
        builder.Services.AddDataProtection().SetApplicationName("shop").PersistKeysToRecoverKv();
        builder.Services.AddAuthentication().AddCookie();
        var app = builder.Build();
        app.MapGet("/", (ClaimsPrincipal user) => user.Identity?.Name ?? "anonymous");
        app.MapPost("/login", () => Results.SignIn(new(new ClaimsIdentity([new(ClaimTypes.Name, "buyer")], "test"))));
        app.MapPost("/rotate", (IKeyManager keys) =>
            keys.CreateNewKey(DateTimeOffset.UtcNow, DateTimeOffset.UtcNow.AddDays(90)).KeyId);
        app.MapPost("/revoke/{id}", (IKeyManager keys, Guid id) => keys.RevokeKey(id));
        app.MapPost("/prune", (IKeyManager keys) => ((IDeletableKeyManager)keys).DeleteKeys(key => key.IsRevoked));
        app.Lifetime.ApplicationStarted.Register(() => Console.WriteLine("started"));
        return app.RunAsync($"http://127.0.0.1:{port}");
    }
}
