Fleet.FleetApp.Create(args).Run();
