# Fits the server of the etcd example to the names of etcd 3.5.
s/ListenPeerUrls/LPUrls/
s/AdvertisePeerUrls/APUrls/
s/ListenClientUrls/LCUrls/
s/AdvertiseClientUrls/ACUrls/
s/config.WatchProgressNotifyInterval/config.ExperimentalWatchProgressNotifyInterval/
s/MemberID()/ID()/
s/TryTransferLeadershipOnShutdown/TransferLeadership/
